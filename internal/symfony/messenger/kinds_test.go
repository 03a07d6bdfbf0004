package messenger

import (
	"testing"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Masking goes by option name alone, because a transport's type may be unknown.
func TestKinds_AgreeOnCredentialNames(t *testing.T) {
	for transportType, known := range kinds {
		for name, valueType := range known.options {
			if valueType != secret && isCredential(name) {
				t.Errorf("%s: the option %s is masked but is not marked as secret", transportType, name)
			}
		}
	}
}

// Every option that package redelivery refers to must be registered here.
func TestKinds_CoverRedeliverySettings(t *testing.T) {
	for _, transportType := range redelivery.Types() {
		for _, setting := range transportType.Settings() {
			if valueType := kinds[transportType].options[setting.Option]; setting.Option != "" && valueType != number {
				t.Errorf("%s: the option %s of the setting %s is not a number", transportType, setting.Option, setting.Field)
			}
		}
		for _, toggle := range transportType.Switches() {
			if _, known := kinds[transportType].options[toggle.Option]; toggle.Option != "" && !known {
				t.Errorf("%s: the option %s of the switch %s is not known", transportType, toggle.Option, toggle.Field)
			}
		}
	}
}
