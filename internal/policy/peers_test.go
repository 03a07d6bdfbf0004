package policy

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestProtectPeers_RefusesShorterRetention(t *testing.T) {
	const byPeer = "MessagingInbox orders requires a retention of 300h"
	leased := func(hours time.Duration) func(_, _ *Resource) {
		return func(r, _ *Resource) {
			r.State.BlockingLease = &lease.Lease{ID: "0123456789", Retention: hours * time.Hour}
		}
	}
	unchanged := func(_, _ *Resource) {}
	for name, test := range map[string]struct {
		window  time.Duration // of the peer; the resource's period is 200h
		edit    func(r, peer *Resource)
		refusal string
	}{
		"long enough":        {200, unchanged, ""},
		"too short":          {300, unchanged, byPeer},
		"unbounded":          {0, unchanged, "unbounded"},
		"unreadable state":   {100, func(_, p *Resource) { p.State.Reset = &Reset{ID: "reset-1"} }, "unbounded"},
		"suspended":          {300, func(_, p *Resource) { p.Spec.Suspend = true }, byPeer},
		"other namespace":    {300, func(_, p *Resource) { p.Namespace, p.Name = "secret", "secret" }, "another namespace"},
		"other transport":    {300, func(_, p *Resource) { p.Spec.Transports[0].Name = "mail" }, ""},
		"other table":        {300, func(_, p *Resource) { p.Status.Schema.TableID = "b" }, ""},
		"unknown table":      {300, func(r, _ *Resource) { r.Status.Schema = nil }, ""},
		"other server":       {300, func(_, p *Resource) { p.Status.Schema.SystemIdentifier = "7002" }, ""},
		"unknown server":     {300, func(_, p *Resource) { p.Status.Schema.SystemIdentifier = "" }, byPeer},
		"lease only":         {100, leased(250), "Lease 0123456789"},
		"longer lease":       {300, leased(400), "period to 400h"},
		"peer and its lease": {300, leased(300), byPeer},
		"lease now covered":  {100, leased(200), ""},
		"peer missed an upgrade": {300, func(_, p *Resource) {
			p.Status.Schema.SystemIdentifier, p.connected = "7002", false
		}, byPeer},
		"resource missed an upgrade": {300, func(r, _ *Resource) {
			r.Status.Schema.SystemIdentifier, r.connected = "7002", false
		}, byPeer},
		"unreconciled longer window":  {100, func(_, p *Resource) { p.Spec, p.Generation = specWithWindow(t, 300, 400), 2 }, byPeer},
		"unreconciled shorter window": {300, func(_, p *Resource) { p.Spec, p.Generation = specWithWindow(t, 50, 400), 2 }, byPeer},
	} {
		r, peer := evaluated(t, 100, 200), evaluated(t, test.window, 400)
		test.edit(r, peer)
		var facts pruningState
		r.protectPeers(&facts, []*Resource{peer}, nil)
		got := facts.TooShortForOthers
		if (got == "") != (test.refusal == "") || !strings.Contains(got, test.refusal) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %q, want %q", name, got, test.refusal)
		}
	}
}

func TestShortestRetention_CountsOnlyPeersThatPrune(t *testing.T) {
	r, peer := evaluated(t, 100, 200), evaluated(t, 50, 90)
	must.Equal(t, r.shortestRetention([]*Resource{evaluated(t, 100, 168)}), 168*time.Hour)
	must.Equal(t, r.shortestRetention([]*Resource{peer}), 200*time.Hour, "a refused peer")
	peer.Spec.Transports[0].Name = "mail"
	must.Equal(t, r.shortestRetention([]*Resource{peer}), 90*time.Hour, "a peer with another transport")
	peer.Spec.Suspend = true
	must.Equal(t, r.shortestRetention([]*Resource{peer}), 200*time.Hour, "a suspended peer")
}
