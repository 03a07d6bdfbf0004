package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

func init() {
	register(redelivery.SQS, kind{ // #nosec G101 -- option names, not values
		options: map[string]optionType{
			"access_key": secret, "account": text, "auto_setup": text, "buffer_size": number, "debug": text,
			"delete_on_rejection": text, "endpoint": text, "poll_timeout": number, "queue_attributes": text,
			"queue_name": text, "queue_tags": text, "region": text, "retry_delay": number, "secret_key": secret,
			"session_token": secret, "sslmode": text, "visibility_timeout": number, "wait_time": number,
		},
		destinations: func(t *Transport) []Destination {
			return []Destination{{t.Address.Host.String(), t.setting("queue_name", "messages")}}
		},
		secretPlaceholder: "<the SQS DSN, including its access keys>",
		observeFields: func(t *Transport) []ObserveField {
			return []ObserveField{{Field: "queue", Value: t.Setting("queue_name").Text()}}
		},
	})
}
