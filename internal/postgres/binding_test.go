package postgres

import (
	"maps"
	"testing"

	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestNewConfig_BindsByDefaultOnlyIfTLSIsRequired(t *testing.T) {
	for name, test := range map[string]struct {
		settings Settings
		options  Options
		want     string
	}{
		"default":                        {want: "disable"},
		"allow":                          {settings: Settings{"sslmode": "allow"}, want: "disable"},
		"require":                        {settings: Settings{"sslmode": "require"}, want: "prefer"},
		"raised by sslMode":              {options: Options{MinSSLMode: "require"}, want: "prefer"},
		"raised by a CA":                 {options: Options{CA: &tlscert.CABundle{}}, want: "prefer"},
		"raised by a client certificate": {options: Options{Client: &tlscert.ClientCertificate{}}, want: "prefer"},
		"raised by direct TLS":           {settings: Settings{"sslnegotiation": "direct"}, want: "prefer"},
		"explicit":                       {settings: Settings{"channel_binding": "prefer"}, want: "prefer"},
	} {
		t.Run(name, func(t *testing.T) {
			settings := Settings{"host": "db", "port": "5432", "user": "app"}
			maps.Copy(settings, test.settings)
			must.Equal(t, must.Get(NewConfig(settings, test.options)).Or(t).pgx.ChannelBinding, test.want)
		})
	}
}
