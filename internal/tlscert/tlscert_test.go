package tlscert

import (
	"slices"
	"testing"

	"github.com/messaginginbox/operator/test/support/certificates"
)

func TestParseCABundle_SharesEqualBundles(t *testing.T) {
	pem := certificates.New(t).PEM
	first := ParseCABundle(pem)
	if second := ParseCABundle(slices.Clone(pem)); first == nil || first != second {
		t.Errorf("%p and %p", first, second)
	}
}
