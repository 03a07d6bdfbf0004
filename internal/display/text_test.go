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

func TestGrouped_SeparatesThousands(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567", -1: "-1", -1000: "-1,000", -123456: "-123,456",
	} {
		if got := Grouped(n); got != want {
			t.Errorf("Grouped(%d) is %s; want %s", n, got, want)
		}
	}
}
