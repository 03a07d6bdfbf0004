package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

func init() {
	register(redelivery.Sync, kind{
		options:    map[string]optionType{"failure_transport": text, "retry": text},
		anyOption:  true,
		optionsWin: true,
	})
}
