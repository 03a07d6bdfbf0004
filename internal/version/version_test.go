package version

import "testing"

func TestSelectVersion_FallsBackToModule(t *testing.T) {
	for _, test := range []struct{ stamped, module, want string }{
		{stamped: "v0.2.0", module: "v0.1.0", want: "v0.2.0"},
		{module: "v0.1.0", want: "v0.1.0"},
		{module: "(devel)", want: "dev"},
		{want: "dev"},
	} {
		if got := selectVersion(test.stamped, test.module); got != test.want {
			t.Errorf("selectVersion(%q, %q) = %q, want %q", test.stamped, test.module, got, test.want)
		}
	}
}
