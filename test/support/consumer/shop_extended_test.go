//go:build integration && extended

package consumer_test

import (
	"context"
	"testing"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func mustHaveStats(t *testing.T, shop consumer.Shop, want consumer.Stats) {
	t.Helper()
	must.Equal(t, must.Get(shop.Stats(t.Context())).Or(t), want, "stats")
}

func TestWork_SkipsRedeliveryAfterLostAck(t *testing.T) {
	shop := newShop(t, 6, symfony.InboxTable)
	handled, skipped := 0, 0
	for _, work := range []func(context.Context) (map[consumer.Outcome]int, error){shop.WorkAndCrash, shop.WorkAndCrash, shop.Work} {
		done := must.Get(work(t.Context())).Or(t)
		handled, skipped = handled+done[consumer.Handled], skipped+done[consumer.Skipped]
	}
	must.Equal(t, handled, 6, "handled")
	must.Equal(t, skipped, 2, "skipped")
	mustHaveStats(t, shop, consumer.Stats{Shipments: consumer.Shipments{Total: 6}, Records: 6})
}

func TestWork_ShipsTwiceWhenRecordIsDeleted(t *testing.T) {
	shop := newShop(t, 1, symfony.InboxTable)
	must.Get(shop.WorkAndCrash(t.Context())).Or(t)
	mustHaveStats(t, shop, consumer.Stats{Shipments: consumer.Shipments{Total: 1}, Records: 1, Waiting: 1})
	pgtest.ExecuteAt(t, shop.DatabaseURL, "DELETE FROM messenger_inbox")
	done := must.Get(shop.Work(t.Context())).Or(t)
	must.Equal(t, done[consumer.Skipped], 0, "skipped")
	mustHaveStats(t, shop, consumer.Stats{Shipments: consumer.Shipments{Total: 2, ShippedTwice: 1}, Records: 1})
}

func TestWork_RetriesThenDiscardsFailingMessage(t *testing.T) {
	shop := newShop(t, 1, symfony.InboxTable)
	pgtest.ExecuteAt(t, shop.DatabaseURL, "ALTER TABLE shipments ADD CHECK (false) NOT VALID")
	done := must.Get(shop.Work(t.Context())).Or(t)
	must.Equal(t, done[consumer.Retried], 3, "retried")
	must.Equal(t, done[consumer.Discarded], 1, "discarded")
	mustHaveStats(t, shop, consumer.Stats{})
}
