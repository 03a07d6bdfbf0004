package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

func init() {
	register(redelivery.Pigeon, kind{
		options: map[string]optionType{"loft": text, "redeliver_timeout": number, "whistle": secret},
		destinations: func(t *Transport) []Destination {
			return []Destination{{t.broker(), t.setting("loft", "messages")}}
		},
	})
}
