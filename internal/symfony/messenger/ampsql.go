package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

func init() {
	register(redelivery.AmpSQL, kind{
		options: map[string]optionType{
			"auto_setup": text, "busy_timeout": number, "idle_timeout": number, "max_connections": number, "queue_name": text,
			"redeliver_timeout": number, "sslmode": text, "table_name": text, "tls_ca": text, "tls_cert": text,
			"tls_key": text,
		},
		destinations: func(t *Transport) []Destination {
			table := t.setting("table_name", "messenger_amp_messages")
			return []Destination{{t.address(), table + ", queue_name " + t.setting("queue_name", "default")}}
		},
	})
}
