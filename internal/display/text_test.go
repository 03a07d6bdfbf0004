package display

import (
	"testing"
)

func TestCount_UsesSingularOnlyForOne(t *testing.T) {
	for n, want := range []string{"0 records", "1 record", "2 records"} {
		if got := Count(n, "record"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
