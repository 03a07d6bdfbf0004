package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

const shopSample = "../../config/samples/shop.yaml"

func TestCheck_SaysWhenSymfonyDeletesFirst(t *testing.T) {
	for advice, edit := range map[string]func(*v1alpha1.MessagingInboxSpec){
		"": func(*v1alpha1.MessagingInboxSpec) {},
		"Lower or unset spec.retention.period.": func(spec *v1alpha1.MessagingInboxSpec) {
			must.Succeed(t, json.Unmarshal([]byte(`{"period": "168h"}`), &spec.Retention))
		},
		"Prune more often.": func(spec *v1alpha1.MessagingInboxSpec) {
			spec.Pruning.Schedule = "*/30 1-5 * * *"
		},
	} {
		inboxes := must.Get(readManifests([]string{shopSample})).Or(t)
		inboxes[0].Spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(168 * time.Hour)
		edit(&inboxes[0].Spec)
		safe := meta.FindStatusCondition(checkAll(t.Context(), inboxes, nil)[0].Conditions, v1alpha1.ConditionRetentionSafe)
		_, got, _ := strings.Cut(safe.Message, "Symfony deletes records first, inside a handler. ")
		must.Equal(t, got, advice, safe.Message)
	}
}
