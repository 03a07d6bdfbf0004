package policy

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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
		must.Equal(t, setting.observed == nil, setting.Observed == "", setting.Field, "has no probe")
	}
	for _, setting := range probedSettings {
		written := fmt.Sprintf(`{%q:"5s"}`, setting.Field)
		var status ObservedSettings
		*setting.observed(&status) = &metav1.Duration{Duration: 5 * time.Second}
		if shown, err := json.Marshal(status); err != nil || string(shown) != written {
			t.Errorf("the status shows %s as %s (%v)", setting.Field, shown, err)
		}
		must.Equal(t, setting.seen == nil, setting.Observed == redelivery.OriginDSN, setting.Field,
			"a value with the origin", setting.Observed, "comes from elsewhere")
	}
}

func TestWithFailed_ReplacesDSNOptionButOnlyRaisesBrokerSetting(t *testing.T) {
	hour := &metav1.Duration{Duration: time.Hour}
	last := &ObservedSettings{Heartbeat: hour, ConsumerTimeout: hour}
	for _, found := range []time.Duration{time.Minute, 2 * time.Hour} {
		result := queuestate.Result{
			Declared: queuestate.Declared{redelivery.Heartbeat: found},
			Settings: queuestate.Settings{ConsumerTimeout: &found},
		}
		merged := withFailed(last, result)
		must.Equal(t, merged.Heartbeat.Duration, found)
		must.Equal(t, merged.ConsumerTimeout.Duration, max(found, time.Hour))
		must.Equal(t, withFailed(nil, result).ConsumerTimeout.Duration, found, "without an earlier value")
	}
}
