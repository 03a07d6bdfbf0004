package manifest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestRead_RequiresNoSecret(t *testing.T) {
	content := []byte(`{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox, metadata: {name: orders}, spec: {transports: [
		{name: a/b, type: redis, queue: {}}, {name: c, type: redis, queue: {}},
		{name: local, type: doctrine, queue: {}}, {name: work, type: redis}], retention: {applicationPeriod: 7d}}}`)
	must.Get(Parse("inbox.yaml", content)).Fails(t, "spec.database")

	path := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(path, content, 0o600))
	transports := must.Get(Read(path)).Or(t)[0].Spec.Transports
	must.Equal(t, *transports[0].Queue.SecretRef == *transports[1].Queue.SecretRef, false, "two streams count as one")
	must.Equal(t, transports[2].Queue.SecretRef == nil, true, "the queue is in the inbox's database")
	must.Equal(t, transports[3].Queue == nil, true, "the transport declares no queue")
}
