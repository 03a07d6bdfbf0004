package messenger

import (
	"strings"
	"testing"
)

func FuzzLoad(f *testing.F) {
	f.Add(dump, "5")
	f.Add("a: &a {dsn: '%env(A)%', inbox: ~}\n"+withTransport("{<<: *a, outbox: 'redis://h'}"), "amqp://u:p@h/%2f/x?queues[a][b]=c")
	f.Add("parameters: {a: '%env(default:a:resolve:A)%'}\n"+withTransport("'%a%'"), "redis://a:1/s/g/c,redis://b?%a%")
	f.Add("messenger: {transports: {a: ~}, buses: {b: {middleware: [x, {y: [z]}]}}}\ndoctrine: {dbal: {url: a}}", "")
	f.Fuzz(func(t *testing.T, content, variable string) {
		config, err := Load(sources(content), Options{Variables: map[string]string{"A": variable}})
		if err != nil {
			if strings.ContainsRune(err.Error(), '\x1b') {
				t.Errorf("the error %q contains an escape character", err)
			}
			return
		}
		for _, transport := range config.Transports {
			transport.QueueIDs()
			transport.KeepsHandled()
			for _, printed := range []string{transport.Name, transport.Outbox.text, transport.FailureTransport.text} {
				if strings.Contains(printed, "://") || hasPlaceholder(printed) {
					t.Errorf("the name %q is not safe to print", printed)
				}
			}
		}
	})
}

func FuzzDotenv(f *testing.F) {
	f.Add("A=1\nexport B=\"${A:-x} $A \\n\" # c\nC='x'\"y\"z")
	f.Add("A=$A${A}$(A)\\")
	f.Fuzz(func(t *testing.T, content string) {
		dotenv := NewDotenv(map[string]string{"A": content})
		err := dotenv.Read(Source{Name: ".env", Content: []byte(content)})
		if err != nil && !strings.HasPrefix(err.Error(), ".env:") {
			t.Errorf("the error %q has no position", err)
		}
		dotenv.AddTo(&Options{})
	})
}
