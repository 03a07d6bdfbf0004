package observe

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/policy"
)

// InspectRecords samples the records, and checks the handlers' connections and the business keys that the
// spec declares. A standalone manifest gets no sample, because it has no status to compare it with.
func (o *Observer) InspectRecords(ctx context.Context) {
	if o.DB == nil {
		return
	}
	if !o.Facts.Standalone && o.Facts.Database.Schema.Met {
		o.Facts.Records.SampleFailure = logFailure(ctx, "cannot sample the table", o.sampleTable(ctx))
	}
	o.checkHandlers(ctx)
	o.checkBusinessKeys(ctx)
}

// sampleTable reads the table's statistics, looks up the records that the status follows, and chooses the
// next ones.
func (o *Observer) sampleTable(ctx context.Context) error {
	counters, err := tablestats.ReadCounters(ctx, o.DB, o.Contract, o.Table)
	if err != nil {
		return err
	}
	o.Counters = &counters
	neededAge := policy.NeededAge(&o.Inbox.Spec)
	found, err := tablestats.ReadEnds(ctx, o.DB, o.Contract, o.Table, followedRecords(o.Inbox), counters.Clock, neededAge)
	o.Facts.Records.Sample = &policy.TableSample{Rows: counters.Rows, Bytes: counters.Bytes, Ends: endsFacts(found)}
	return err
}

func followedRecords(inbox *v1alpha1.MessagingInbox) []tablestats.Followed {
	var followed []tablestats.Followed
	for _, t := range policy.FollowedTransports(inbox) {
		followed = append(followed, tablestats.Followed{
			Transport: t.Name, Oldest: fromStatus(t.Oldest), Needed: fromStatus(t.Needed), Recent: fromStatus(t.Recent),
		})
	}
	return followed
}

func endsFacts(found map[string]tablestats.Ends) map[string]policy.Ends {
	if found == nil {
		return nil
	}
	facts := map[string]policy.Ends{}
	for transport, ends := range found {
		facts[transport] = policy.Ends{
			HasOldest: ends.HasOldest, HasNeeded: ends.HasNeeded, HasRecent: ends.HasRecent,
			Oldest: toStatus(ends.Oldest), Needed: toStatus(ends.Needed), Recent: toStatus(ends.Recent),
		}
	}
	return facts
}

func fromStatus(record *v1alpha1.Record) tablestats.Record {
	if record == nil {
		return tablestats.Record{}
	}
	return tablestats.Record{ID: record.ID, HandledAt: record.HandledAt.Time}
}

// toStatus truncates the time to the API's precision, so that an unchanged record causes no write.
func toStatus(record tablestats.Record) *v1alpha1.Record {
	if record.HandledAt.IsZero() {
		return nil
	}
	return &v1alpha1.Record{ID: record.ID, HandledAt: metav1.Unix(record.HandledAt.Unix(), 0)}
}

// SampleTransports finds unknown transport names in the table, and the newest record of each covered
// transport.
func (o *Observer) SampleTransports(ctx context.Context) {
	if o.DB == nil || !o.Facts.Database.Schema.Usable() {
		return
	}
	covered := policy.CoveredTransports(&o.Inbox.Spec)
	last := policy.LastRecords(o.Inbox.Status.Transports)
	found, err := tablestats.ReadTransports(ctx, o.DB, o.Contract, o.Table, tablestats.Names{
		Known:   policy.KnownTransports(&o.Inbox.Spec),
		Covered: covered,
		Unseen:  slices.DeleteFunc(slices.Clone(covered), func(name string) bool { return !last[name].IsZero() }),
	})
	if err != nil {
		o.Facts.Records.TransportsFailure = logFailure(ctx, "cannot list the table's transports", err)
		return
	}
	o.Facts.Records.Transports = new(policy.TransportSample(found))
}
