package statusview

import (
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestShow_MatchesPluginGuide(t *testing.T) {
	guide := string(must.Get(os.ReadFile("../../../docs/guides/kubectl-plugin.md")).Or(t))
	_, afterCommand, found := strings.Cut(guide, "$ kubectl inbox status orders -n shop\n")
	must.Equal(t, found, true, "the guide shows the command")
	documented, _, _ := strings.Cut(afterCommand, "```")

	inbox := &v1alpha1.MessagingInbox{}
	must.Succeed(t, yaml.UnmarshalStrict(must.Get(os.ReadFile("testdata/guide.yaml")).Or(t), inbox))
	must.Contain(t, Show(inbox, Options{Now: now}), strings.Split(documented, "...\n")...)
}
