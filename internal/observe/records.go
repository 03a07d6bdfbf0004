package observe

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/policy"
)

// Memory holds what the next reconcile needs to sample a table. It changes too often to be stored in the
// status.
type Memory struct {
	// History is the Decision.History of the last reconcile.
	History *lossdetect.History
}

// InspectRecords samples the records, and checks the handlers' connections and the business keys that the
// spec declares.
func (o *Observer) InspectRecords(ctx context.Context, preliminary *policy.Decision) {
	if o.DB == nil {
		return
	}
	if o.Memory != nil && o.Facts.Database.Schema.Met {
		o.Facts.Records.SampleFailure = logFailure(ctx, "cannot sample the table", o.sampleTable(ctx, preliminary.ProtectedAge()))
	}
	o.checkHandlers(ctx)
	o.checkBusinessKeys(ctx)
}

// sampleTable reads the table's statistics and checks that the canaries, a few records remembered from
// earlier samples, still exist.
func (o *Observer) sampleTable(ctx context.Context, protected time.Duration) (err error) {
	sample := &lossdetect.Sample{}
	history := cmp.Or(o.Memory.History, &lossdetect.History{})
	covered := policy.CoveredTransports(&o.Inbox.Spec)
	if sample.Ages, err = tablestats.ReadAges(ctx, o.DB, o.Contract, o.Table, covered); err != nil {
		return err
	}
	if sample.Counters, err = tablestats.ReadCounters(ctx, o.DB, o.Contract, o.Table); err != nil {
		return err
	}
	o.Facts.Records.Sample = sample
	sample.Check, err = tablestats.CheckCanaries(ctx, o.DB, o.Contract, o.Table, tablestats.CanaryQuery{
		Earlier:    history.Canaries,
		Oldest:     history.OldestRecords,
		Now:        sample.Clock,
		Protected:  protected,
		Transports: covered,
	})
	return err
}

// SampleTransports finds unknown transport names in the table, and the newest record of each covered
// transport. The sample is empty if the table is not usable.
func (o *Observer) SampleTransports(ctx context.Context, preliminary *policy.Decision) {
	if o.DB == nil {
		return
	}
	var found tablestats.Transports
	if o.Facts.Database.Schema.Usable() {
		names := tablestats.Names{Known: preliminary.KnownTransports(), Covered: policy.CoveredTransports(&o.Inbox.Spec)}
		last := policy.LastRecords(preliminary.Status.Transports)
		names.Unseen = slices.DeleteFunc(slices.Clone(names.Covered), func(name string) bool { return !last[name].IsZero() })
		var err error
		if found, err = tablestats.ReadTransports(ctx, o.DB, o.Contract, o.Table, names); err != nil {
			o.Facts.Records.TransportsFailure = logFailure(ctx, "cannot list the table's transports", err)
			return
		}
	}
	o.Facts.Records.Transports = new(policy.TransportSample(found))
}
