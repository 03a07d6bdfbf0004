package queuesource

import (
	"encoding/json"
	"strconv"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestSource_IsEncodedAsItsTextForm(t *testing.T) {
	for text, source := range map[string]Source{
		"public.failed":                     {Name: "public.failed"},
		"public.failed at db:5432/shop":     {Name: "public.failed", Server: "db:5432/shop"},
		"stream failed at redis://mq:16379": {Name: "stream failed", Server: "redis://mq:16379"},
	} {
		encoded := must.Get(json.Marshal(source)).Or(t)
		must.Equal(t, string(encoded), strconv.Quote(text))

		var decoded Source
		must.Succeed(t, json.Unmarshal(encoded, &decoded))
		must.Equal(t, decoded, source)
	}
}
