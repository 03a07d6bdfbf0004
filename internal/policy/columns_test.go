package policy

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/util/jsonpath"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// defaultColumn matches a printer column of the CRD that has no priority.
var defaultColumn = regexp.MustCompile(`jsonPath: (.+)\n +name: (.+)\n +type: (.+)`)

// kubectlGet returns the output of kubectl get inbox, and its cells by header.
func kubectlGet(t *testing.T, w *world) (output string, cells map[string]string) {
	t.Helper()
	crd := must.Get(os.ReadFile("../../config/crd/bases/messaginginboxes.yaml")).Or(t)
	var object any
	must.Succeed(t, json.Unmarshal(must.Get(json.Marshal(w.inbox)).Or(t), &object))

	header := "NAME"
	row := w.inbox.Name
	cells = map[string]string{}
	for _, column := range defaultColumn.FindAllStringSubmatch(string(crd), -1) {
		path := jsonpath.New("").AllowMissingKeys(true)
		must.Succeed(t, path.Parse("{"+column[1]+"}"))
		var value strings.Builder
		must.Succeed(t, path.Execute(&value, object))
		cell := value.String()
		if column[3] == "date" && cell != "" {
			cell = duration.HumanDuration(w.now.Sub(must.Get(time.Parse(time.RFC3339, cell)).Or(t)))
		}
		name := strings.ToUpper(column[2])
		cells[name] = cell
		header += "\t" + name
		row += "\t" + cell
	}

	var text strings.Builder
	table := tabwriter.NewWriter(&text, 6, 4, 3, ' ', 0) // kubectl's settings
	must.Get(table.Write([]byte(header + "\n" + row + "\n"))).Or(t)
	must.Succeed(t, table.Flush())
	return text.String(), cells
}

// healthyWorld returns a resource of 120 days whose last run scanned and pruned 59 minutes ago.
func healthyWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, ordinary).step()
	w.startRun()
	w.endRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Scan: &v1alpha1.ScanResult{StartedAt: wholeSeconds(start)}})
	w.advance(59 * time.Minute).step()
	w.inbox.CreationTimestamp = metav1.NewTime(w.now.AddDate(0, 0, -120))
	return w
}

// recordsOf returns a step that finds records of the given uncovered transports, and no others.
func recordsOf(names ...string) func(*world) {
	return func(w *world) {
		w.facts.Records.Transports = &TransportSample{All: true, Others: names}
		w.step()
	}
}

func TestPrinterColumns_HealthyRowFits80Columns(t *testing.T) {
	output, _ := kubectlGet(t, healthyWorld(t))

	must.Equal(t, output, ""+
		"NAME     READY   REASON      PRUNING     RENEWAL     LAST-SCAN   WARNING   AGE\n"+
		"orders   True    Succeeded   Succeeded   Succeeded   59m                   120d\n")
}

func TestPrinterColumns_ShowEveryFault(t *testing.T) {
	endNextRun := func(run v1alpha1.PruningRun) func(*world) {
		return func(w *world) {
			w.advance(2 * time.Hour).startRun()
			w.endRun(run)
		}
	}
	for name, test := range map[string]struct {
		fault func(*world)
		want  map[string]string
	}{
		"not ready": {
			func(w *world) { w.change(ordinary + "\n  retention: {period: 1h}") },
			map[string]string{"READY": "False", "REASON": v1alpha1.ReasonTooShort},
		},
		"pruning fails": {
			endNextRun(v1alpha1.PruningRun{Result: v1alpha1.RunFailed}),
			map[string]string{"READY": "True", "PRUNING": v1alpha1.ReasonRunFailed},
		},
		"no scan completes": {
			endNextRun(v1alpha1.PruningRun{Result: v1alpha1.RunDone, Scan: &v1alpha1.ScanResult{StartedAt: wholeSeconds(start), Problem: "permission denied"}}),
			map[string]string{"READY": "True", "RENEWAL": v1alpha1.ReasonRenewalIncomplete, "LAST-SCAN": "179m"},
		},
		"warning": {
			func(w *world) { w.loseRecords() },
			map[string]string{"READY": "True", "WARNING": v1alpha1.ReasonRecordsLost},
		},
		"undeclared transport": {
			recordsOf("mail"),
			map[string]string{"READY": "True", "REASON": v1alpha1.ReasonSucceeded, "WARNING": v1alpha1.ReasonUncoveredRecords},
		},
		"warning and undeclared transport": {
			func(w *world) { w.loseRecords().record("mail", 0).step() },
			map[string]string{"WARNING": v1alpha1.ReasonRecordsLost},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := healthyWorld(t)
			test.fault(w)
			output, cells := kubectlGet(t, w)
			for header, want := range test.want {
				must.Equal(t, cells[header], want, output)
			}
		})
	}
}

func TestPrinterColumns_OmitDeclaredGaps(t *testing.T) {
	w := newWorld(t, "transports: [{name: orders, type: amqp}, {name: mail, type: amqp, inbox: false}, "+
		"{name: bulk, type: amqp, batchHandlers: true}]")
	for reason, step := range map[string]func(*world){
		v1alpha1.ReasonUnprotectedTransports: recordsOf(),
		v1alpha1.ReasonUncoveredRecords:      recordsOf("mail"),
	} {
		step(w)
		w.mustBe(v1alpha1.ConditionCoverageComplete, metav1.ConditionFalse, reason)
		output, cells := kubectlGet(t, w)
		must.Equal(t, cells["WARNING"], "", output)
	}
}

func TestWarningReason_AffectsNoPermission(t *testing.T) {
	w := healthyWorld(t)
	recordsOf("mail")(w)
	w.mustBe(v1alpha1.ConditionRecordsProtected, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	must.Equal(t, w.MayDelete, true, w.Status.WarningReason)
}
