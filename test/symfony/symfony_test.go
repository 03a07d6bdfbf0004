package symfony

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// The expected value is handwritten in the format of PHP 8's serialize.
func TestEnvelope_MatchesPHPSerialize(t *testing.T) {
	const want = "O:36:\"Symfony\\Component\\Messenger\\Envelope\":2:{" +
		"s:44:\"\x00Symfony\\Component\\Messenger\\Envelope\x00stamps\";a:1:{" +
		"s:48:\"Symfony\\Component\\Messenger\\Stamp\\MessageIdStamp\";a:1:{i:0;" +
		"O:48:\"Symfony\\Component\\Messenger\\Stamp\\MessageIdStamp\":1:{" +
		"s:52:\"\x00Symfony\\Component\\Messenger\\Stamp\\MessageIdStamp\x00id\";s:3:\"5-a\";}}}" +
		"s:45:\"\x00Symfony\\Component\\Messenger\\Envelope\x00message\";O:17:\"App\\Message\\Order\":1:{s:4:\"text\";s:3:\"a'b\";}}"
	must.Equal(t, Envelope("5-a"), want)
}

func TestEntry_MatchesRedisFormat(t *testing.T) {
	headers, body := PHP("5-a")
	if headers != "[]" || !strings.HasPrefix(body, `O:36:\"Symfony\\Component\\Messenger\\Envelope\":2:{s:44:\"\0Symfony\\`) {
		t.Errorf("headers %s, body %s", headers, body)
	}
	must.Equal(t, Entry("[]", "a\x00b"), `{"body":"a\u0000b","headers":[]}`, "entry")
}
