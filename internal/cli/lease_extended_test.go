//go:build integration && extended

package cli

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_RecoversWithoutManualStep(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(t *testing.T, url, file string){
		"refused trial": func(t *testing.T, url, _ string) {
			const unbounded = "discardsFailedMessages: false, transports: [{name: orders, type: doctrine}], "
			pruneFile(t, url, renamed(t, writeManifest(t, unbounded))).must(t, exitRefused)
		},
		"failed trial": func(t *testing.T, url, _ string) {
			pruneFile(t, url, renamed(t, writeManifest(t, withFailureQueue(inRedis)))).must(t, exitFailure)
		},
		"rename": func(t *testing.T, url, file string) {
			pruneFile(t, url, renamed(t, file)).must(t, exitDone)
			pruneFile(t, url, file).must(t, exitDone)
			must.Equal(t, len(leaseRows(t, url)), 1, "lease rows")
		},
		"refused typo": func(t *testing.T, url, file string) {
			pruneFile(t, url, file).must(t, exitDone)
			pruneWith(t, url, brokerTransports+"redelivery: {maxDowntime: 24000h}").must(t, exitRefused)
		},
		"accepted typo": func(t *testing.T, url, file string) {
			pruneFile(t, url, file).must(t, exitDone)
			pruneWith(t, url, brokerTransports+"redelivery: {maxDowntime: 42h}").must(t, exitDone)
		},
		"dump and restore": func(t *testing.T, url, file string) {
			pruneFile(t, url, file).must(t, exitDone)
			s := &shop{t: t, url: url, conn: pgtest.Connect(t, url)}
			dump := s.dump()
			s.execute("TRUNCATE messenger_inbox")
			pruneFile(t, url, file).must(t, exitDone)
			s.restore(dump)
			must.Equal(t, len(leaseRows(t, url)), 2, "lease rows after the restore")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, file := newApplicationAged(t, "9 days"), writeManifest(t, brokerTransports)
			story(t, url, file)
			must.Equal(t, cronMail(t, url, file), "", "at once")
			for i := range 4 {
				backdate.Inbox(t, url, 2*day)
				must.Equal(t, cronMail(t, url, file), "", "run", i)
			}
			mustHaveRecords(t, url, 1, 1)
			must.Equal(t, len(leaseRows(t, url)), 1, "lease rows after eight days")
		})
	}
}
