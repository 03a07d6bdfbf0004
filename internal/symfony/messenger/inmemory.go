package messenger

import "github.com/messaginginbox/operator/internal/redelivery"

func init() {
	register(redelivery.InMemory, kind{
		options:   map[string]optionType{"serialize": text},
		anyOption: true,
	})
}
