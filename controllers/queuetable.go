package controllers

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// checkQueuesAfterLoss finds out whether a loss of records is harmless, because no message waits.
func (s *scope) checkQueuesAfterLoss(ctx context.Context) {
	records := &s.Facts.Records
	if records.QueuesEmpty {
		return // The table was recreated on that ground, and messages that arrived since are not affected.
	}
	if transport := policy.QueueToCheck(s.Inbox, &s.Facts, s.now); transport != nil {
		records.QueuesEmpty = s.queueTableIsEmpty(ctx, transport)
	}
}

// queueTableIsEmpty reports whether the table of a Doctrine transport on the inbox's connection is known to hold
// no message. It is the manager's only query of a queue.
func (s *scope) queueTableIsEmpty(ctx context.Context, transport *v1alpha1.Transport) bool {
	var place queuescan.Place
	if transport.Queue != nil {
		place.Table = string(transport.Queue.Table)
	}
	target := queuescan.NewDoctrineTarget(string(transport.Name), queuescan.InboxDSN, place, s.config)
	target.InboxSchema = s.Contract.Schema
	target.Limits = postgres.Short()
	empty, err := queuescan.TableIsEmpty(ctx, target)
	if err != nil {
		log.FromContext(ctx).Info("cannot check whether the queues are empty", "reason", observe.Failure(err).Message)
	}
	return empty
}
