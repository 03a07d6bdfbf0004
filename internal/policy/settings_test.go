package policy

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestSettings_HaveAPIFields(t *testing.T) {
	for _, transportType := range redelivery.Types() {
		for _, setting := range transportType.Settings() {
			if !slices.ContainsFunc(apiSettings, func(known apiSetting) bool { return known.Definition == setting }) {
				t.Errorf("the setting %s of type %s has no row in apiSettings, so it has no effect when it is declared",
					setting.Field, transportType)
			}
		}
	}
	for _, setting := range apiSettings {
		written := fmt.Sprintf(`{%q:"5s"}`, setting.Field)
		var spec v1alpha1.TransportRedelivery
		must.Succeed(t, json.Unmarshal([]byte(written), &spec))
		if declared := setting.declared(&spec); declared == nil || declared.Duration.Duration != 5*time.Second {
			t.Errorf("%s is read from another field of the spec", setting.Field)
		}
	}
}
