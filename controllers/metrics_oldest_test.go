package controllers

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/promtest"
)

func TestPublishMetrics_OmitsOldestRecordThatWasNotRead(t *testing.T) {
	for name, test := range map[string]struct {
		sample *policy.TableSample
		want   bool
	}{
		"read":      {sample: &policy.TableSample{Ends: map[string]policy.Ends{"orders": {}}}, want: true},
		"no index":  {sample: &policy.TableSample{}},
		"no sample": {},
	} {
		t.Run(name, func(t *testing.T) {
			inbox := &v1alpha1.MessagingInbox{}
			inbox.Status.Table = &v1alpha1.TableStatus{OldestRecord: new(metav1.Now())}
			s := &scope{Observer: observe.New(inbox)}
			s.Facts.Records.Sample = test.sample
			r := &Reconciler{Metrics: &metrics.Collector{}}
			r.publishMetrics(s, &policy.Decision{MessagingInbox: inbox})
			got := strings.Contains(promtest.Scrape(t, r.Metrics), "messaginginbox_table_oldest_record_timestamp_seconds{")
			must.Equal(t, got, test.want, "the metric has a series")
		})
	}
}
