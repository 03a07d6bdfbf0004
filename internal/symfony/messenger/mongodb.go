package messenger

import (
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
)

func init() {
	register(redelivery.MongoDB, kind{
		ports: map[string]string{"mongodb": "27017"},
		options: map[string]optionType{
			"collection_name": text, "database": text, "queue_name": text, "redeliver_timeout": number,
		},
		anyOption:  true, // other options go to the MongoDB driver
		optionsWin: true,
		destinations: func(t *Transport) []Destination {
			database := t.setting("database", strings.TrimPrefix(t.Address.Path.String(), "/"))
			return []Destination{{
				Broker: t.broker() + " database " + database,
				Queue: t.setting("collection_name", "messenger_messages") + ", queue_name " +
					t.setting("queue_name", "default"),
			}}
		},
	})
}
