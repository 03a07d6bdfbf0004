package redelivery

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestSettings_BelongToEachType(t *testing.T) {
	for _, transportType := range Types() {
		for _, setting := range transportType.Settings() {
			transport := Transport{}
			*setting.In(&transport) = Declared(7 * time.Second)
			must.Equal(t, setting.of(transport), Declared(7*time.Second), transportType, "the setting", setting.Field,
				"of a transport")
			if own := setting.of(Transport{}); own != (Setting{Value: setting.Default, Origin: OriginDefault}) {
				t.Errorf("%s: the setting %s is %v by default", transportType, setting.Field, own)
			}
		}
	}
}

// A type's redelivery timeout must be among its settings.
func TestAckTimeout_IsSettingOfType(t *testing.T) {
	for _, transportType := range Types() {
		setting := transportType.AckTimeout()
		if setting == nil {
			continue
		}
		found := false
		for _, own := range transportType.Settings() {
			found = found || own == setting
		}
		if !found {
			t.Errorf("%s does not list its timeout %s as a setting", transportType, setting.Field)
		}
	}
}
