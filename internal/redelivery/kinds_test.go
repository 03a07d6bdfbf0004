package redelivery

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestSettings_BelongToEachType(t *testing.T) {
	for _, transportType := range Types() {
		for _, setting := range transportType.Settings() {
			must.Equal(t, SettingOf(setting.Field), setting, transportType, "another setting has the field", setting.Field)
			transport := Transport{}
			*setting.In(&transport) = Declared(7 * time.Second)
			must.Equal(t, setting.of(transport), Declared(7*time.Second), transportType, "the setting", setting.Field,
				"of a transport")
			if own := setting.of(Transport{}); own != (Setting{Value: setting.Default, Origin: OriginDefault}) {
				t.Errorf("%s: the setting %s is %v by default", transportType, setting.Field, own)
			}
		}
		for _, toggle := range transportType.Switches() {
			must.Equal(t, SwitchOf(toggle.Field), toggle, transportType, "another switch has the field", toggle.Field)
		}
	}
	if SettingOf("window") != nil || SwitchOf("window") != nil {
		t.Error("the window is a setting of one type")
	}
}

func TestCanReturn_FalseOnlyForInMemory(t *testing.T) {
	for _, transportType := range Types() {
		if transportType.CanReturn() == (transportType == InMemory) {
			t.Errorf("%s: can return is %t", transportType, transportType.CanReturn())
		}
	}
}

// A type's redelivery timeout must be among its settings.
func TestHandsOutAfter_IsSettingOfType(t *testing.T) {
	for _, transportType := range Types() {
		setting := transportType.HandsOutAfter()
		if setting == nil {
			continue
		}
		found := false
		for _, own := range transportType.Settings() {
			found = found || own == setting
		}
		if !found {
			t.Errorf("%s is handed out after %s, which is none of its settings", transportType, setting.Field)
		}
	}
}

func TestRegistry_RejectsDuplicateType(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a second file for a type replaced the first")
		}
	}()
	register(AMQP, kind{})
}
