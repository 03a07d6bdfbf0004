package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

func init() {
	register(redelivery.Beanstalkd, kind{
		ports:      map[string]string{"beanstalkd": "11300"},
		options:    map[string]optionType{"bury_on_reject": text, "timeout": number, "ttr": number, "tube_name": text},
		optionsWin: true,
		destinations: func(t *Transport) []Destination {
			return []Destination{{t.broker(), t.setting("tube_name", "default")}}
		},
		keepsHandled: func(t *Transport) []Field {
			if buries, known, err := t.BoolOption("bury_on_reject"); buries || !known || err != nil {
				return []Field{t.Setting("bury_on_reject")}
			}
			return nil
		},
		secretPlaceholder: "<the Beanstalkd DSN>",
		observeFields: func(t *Transport) []ObserveField {
			return []ObserveField{{Field: "queue", Value: t.Setting("tube_name").Text()}}
		},
	})
}
