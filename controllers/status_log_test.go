package controllers

import (
	"testing"

	"github.com/go-logr/logr/funcr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestLogRun_ShowsIncompleteScanAsFailure(t *testing.T) {
	for problem, want := range map[string][]string{
		"":               {`"result":"Done"`, `"message":"Nothing was deleted."`},
		"Redis is down.": {`"result":"Failed"`, `"message":"The scan failed: Redis is down."`},
	} {
		var line string
		logger := funcr.NewJSON(func(logged string) { line = logged }, funcr.Options{})
		logRun(log.IntoContext(t.Context(), logger), policy.EndedRun{Result: &v1alpha1.PruningRun{
			Result: v1alpha1.RunDone, Message: "Nothing was deleted.", Scan: &v1alpha1.ScanResult{Problem: problem},
		}})
		must.Contain(t, line, want...)
	}
}
