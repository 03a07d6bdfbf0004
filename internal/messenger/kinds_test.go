package messenger

import (
	"testing"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// A message shows options by their names alone, since the type is not always known.
func TestAnOptionIsACredentialByItsNameAlone(t *testing.T) {
	for transportType, known := range kinds {
		for name, is := range known.options {
			if is != secret && isCredential(name) {
				t.Errorf("%s: the option %s is no credential, but another type or its name hides it", transportType, name)
			}
		}
	}
}

// The settings of a type that have an option are options that its DSN takes, as numbers.
func TestSettingsAreOptionsOfTheirType(t *testing.T) {
	for _, transportType := range redelivery.Types() {
		for _, setting := range transportType.Settings() {
			if is := kinds[transportType].options[setting.Option]; setting.Option != "" && is != number {
				t.Errorf("%s: the option %s of the setting %s is no number", transportType, setting.Option, setting.Field)
			}
		}
		for _, toggle := range transportType.Switches() {
			if _, known := kinds[transportType].options[toggle.Option]; toggle.Option != "" && !known {
				t.Errorf("%s: the option %s of the switch %s is not known", transportType, toggle.Option, toggle.Field)
			}
		}
	}
}
