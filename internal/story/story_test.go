package story

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/must"
)

// windows are those of a manifest with these transports, and for how long it keeps a proof.
func windows(t *testing.T, spec string) (redelivery.Requirement, time.Duration) {
	t.Helper()
	inboxes := must.Get(manifest.Parse("inbox.yaml", []byte("apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\nmetadata: {name: orders}\nspec:\n  database: {urlSecretRef: {name: db, key: url}}\n  discardsFailedMessages: true\n  "+spec))).Or(t)
	requirement, _ := assessment.ObservedRequirement(&inboxes[0].Spec, assessment.Observations{})
	return requirement, assessment.EffectiveRetention(&inboxes[0].Spec)
}

const shop = `retention: {period: %s}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 264h}}`

func TestAProofThatIsKeptLongEnoughEndsTheStoryWell(t *testing.T) {
	requirement, kept := windows(t, strings.Replace(shop, "%s", "360h", 1))
	s := Of(requirement.Windows[0], kept)
	want := `How late a message of orders comes back

          +0s  A worker takes the message, and the proof gets this time. Another worker has it too, and fails. This one commits 2m later, and dies before the acknowledgement.
          +2m  The acknowledgement is lost: the broker hands the message out again 1h1m2s later.
      +1h3m2s  It fails this time, because the database is out of reach for example, and is retried for 3m13.7s.
   +1h6m15.7s  The last retry fails, too. It stays in the failure transport failed for 264h, until somebody retries it.
 +265h6m15.7s  An acknowledgement is lost there: failed hands it out again 1h1m2s later.
 +266h7m17.7s  It fails again and is retried from failed for 3m13.7s.
+266h10m31.4s  No worker runs, or the workers have to catch up, for 24h.
+290h10m31.4s  The message is taken for the last time. Its proof is 290h10m31.4s old and is kept for 360h: it is still there, and the work is skipped.
`
	must.Equal(t, s.Text(), want)
	if end := s.Steps[len(s.Steps)-1].At; end != requirement.Required {
		t.Errorf("the story ends after %s, the condition says %s", end, requirement.Required)
	}
	if !s.Safe() {
		t.Error("it is not called safe")
	}
}

func TestAProofThatIsPrunedTooEarlyEndsItBadly(t *testing.T) {
	requirement, kept := windows(t, strings.Replace(shop, "%s", "168h", 1))
	s := Of(requirement.Windows[0], kept)
	if s.Safe() || !strings.Contains(s.Text(), "Its proof was kept for 168h and may have been pruned 122h10m31.4s ago: the work is done twice.") {
		t.Errorf("got\n%s", s.Text())
	}
	must.Say(t, s.Mermaid(), "    +290h10m31.4s : done twice, the proof is gone\n")
	mustBeXML(t, s.SVG(), "done twice: the proof is gone")
}

// Symfony names a proof after the transport in which the message failed last.
func TestBehindASecondFailureTransportTheProofIsNotFound(t *testing.T) {
	chained := strings.Replace(shop, "inbox: false,", "inbox: false, failureTransport: parked,", 1) + "\n  - {name: parked, type: doctrine, inbox: false, redelivery: {maxAge: 1h}}"
	requirement, kept := windows(t, strings.Replace(chained, "%s", "720h", 1))
	s := Of(requirement.Windows[0], kept)
	if s.Safe() || !strings.HasSuffix(s.Text(), "Its proof is still there, but behind a second failure transport Symfony looks for it under another name: the work is done twice.\n") {
		t.Errorf("got\n%s", s.Text())
	}
}

func TestWithoutABoundTheStoryHasNoEnd(t *testing.T) {
	requirement, kept := windows(t, "transports: [{name: orders, type: amqp, failureTransport: failed}, {name: failed, type: doctrine, inbox: false}]")
	s := Of(requirement.Windows[0], kept)
	if s.Safe() || !strings.Contains(s.Text(), "nothing bounds it. Declare spec.transports[failed].redelivery.maxAge.") {
		t.Errorf("got\n%s", s.Text())
	}
	must.Say(t, s.Text(), "  The last retry fails, too. It stays in the failure transport failed for an unknown time, until somebody retries it.\n",
		"\n>= +3h3m10.8s  It fails again") // the unknown stay comes before
	mustBeXML(t, s.SVG(), "no end: declare spec.transports[failed].redelivery.maxAge")
	must.Say(t, s.Mermaid(), "no end : declare spec.transports[failed].redelivery.maxAge")
}

func TestAMessageThatDoesNotComeBackHasNoStory(t *testing.T) {
	requirement, kept := windows(t, "transports: [{name: orders, type: amqp}, {name: now, type: sync}]")
	s := Of(requirement.Windows[1], kept)
	if got := s.Text(); !strings.HasSuffix(got, "It does not come back: nothing redelivers it.\n") {
		t.Errorf("got\n%s", got)
	}
}

func TestOf_DescribesRenewal(t *testing.T) {
	requirement := redelivery.RequireWithRenewal([]redelivery.Transport{
		{Name: "orders", Type: redelivery.AMQP, Inbox: true, FailureTransport: "failed"},
		{Name: "failed", Type: redelivery.Doctrine, Scanned: true},
	}, redelivery.Scans{Interval: time.Hour, Threshold: 12 * time.Hour})
	s := Of(requirement.Windows[0], 168*time.Hour)
	must.Say(t, s.Text(), "waits in failed for 1h;", "is redispatched", "Renewal adds 14h:", "the work is skipped")
	must.Equal(t, s.Steps[len(s.Steps)-1].At, requirement.Required)
}

func TestEveryTermHasItsSentence(t *testing.T) {
	source := must.Get(os.ReadFile("../redelivery/window.go")).Or(t)
	found := regexp.MustCompile(`(?m)^\s+Term\w+\s+= "([^"]+)"`).FindAllStringSubmatch(string(source), -1)
	if len(found) < len(sayings) {
		t.Fatalf("found only %d terms", len(found))
	}
	for _, term := range found {
		if said := sayings[term[1]]; said.text == "" || said.short == "" {
			t.Errorf("the term %q has no sentence in sayings", term[1])
		}
	}
}

func TestThePictureOfTheDocsIsOfTheirExample(t *testing.T) {
	inboxes := must.Get(manifest.Read("../../docs/examples/window.yaml")).Or(t)
	drawn := must.Get(os.ReadFile("../../docs/images/window.svg")).Or(t)
	requirement, _ := assessment.ObservedRequirement(&inboxes[0].Spec, assessment.Observations{})
	must.Equal(t, Of(requirement.Windows[0], assessment.EffectiveRetention(&inboxes[0].Spec)).SVG(), string(drawn), "draw it again: go run . window -f docs/examples/window.yaml --story=orders -o svg > docs/images/window.svg")
}

func mustBeXML(t *testing.T, picture, text string) {
	t.Helper()
	must.Say(t, picture, text)
	decoder := xml.NewDecoder(strings.NewReader(picture))
	for {
		if _, err := decoder.Token(); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			t.Fatalf("%v in\n%s", err, picture)
		}
	}
}
