package redelivery

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func stockTransports(workQueue Type) []Transport {
	return []Transport{
		{Name: "orders", Type: workQueue, Inbox: true, FailureTransport: "failed"},
		{Name: "failed", Type: Doctrine, Scanned: true},
	}
}

func TestThreshold_ShrinksWithDowntime(t *testing.T) {
	must.Equal(t, Threshold(DefaultMaxDowntime), 12*hour)
	must.Equal(t, Threshold(240*hour), 12*hour)
	must.Equal(t, Threshold(2*second), second)
}

func TestRequireWithRenewal_Defaults(t *testing.T) {
	for workQueue, want := range map[Type]time.Duration{Doctrine: 56 * hour, AMQP: 57 * hour} {
		got, _ := RequireWithRenewal(stockTransports(workQueue), MaxThreshold).Recommended(10, 0)
		must.Equal(t, got, want, workQueue)
	}
}

func TestRequireWithRenewal_Terms(t *testing.T) {
	// Each queue adds exactly one hour to a route.
	queue := func(name, failureTransport string, downtime time.Duration) Transport {
		return Transport{
			Name: name, Type: Beanstalkd, FailureTransport: failureTransport,
			Inbox: name == "orders", Scanned: name == "failed",
			TTR: Declared(hour), Retry: RetryStrategy{MaxRetries: DeclaredCount(0)},
			MaxHandlerTime: Declared(0), MaxDowntime: Declared(downtime * hour), MaxAge: Declared(100 * hour),
		}
	}
	for name, test := range map[string]struct {
		ordersFailInto       string
		mailDowntime, window time.Duration
	}{
		"scanned failure queue":              {"failed", 24, 50},
		"unscanned failure queue":            {"parked", 24, 150},
		"longer downtime on the other route": {"", 30, 49},
	} {
		w := RequireWithRenewal([]Transport{
			queue("mail", "failed", test.mailDowntime), queue("orders", test.ordersFailInto, 24),
			queue("failed", "", 0), queue("parked", "", 0),
		}, 12*hour).Windows[1]
		last := w.Terms[len(w.Terms)-1]
		must.Equal(t, last.Name, TermRenewal, name)
		must.Equal(t, last.Value, 24*hour, name)
		must.Equal(t, w.Duration, test.window*hour, name)
	}
}

func TestRequireWithRenewal_OmitsRetriesOfScannedFailureTransport(t *testing.T) {
	const week = 168 * hour
	twenty, million := RetryStrategy{MaxRetries: DeclaredCount(20)}, RetryStrategy{MaxRetries: DeclaredCount(1_000_000)}
	for name, test := range map[string]struct {
		failed                Transport
		withRenewal, byMaxAge time.Duration // 0 if unbounded
	}{
		"default retries":  {Transport{Scanned: true}, 56 * hour, 214 * hour},
		"20 retries":       {Transport{Scanned: true, Retry: twenty}, 56 * hour, 567 * hour},
		"a million":        {Transport{Scanned: true, Retry: million}, 56 * hour, 0},
		"retry service":    {Transport{Scanned: true, Retry: RetryStrategy{Service: "app.retry"}}, 56 * hour, 0},
		"its own inbox":    {Transport{Scanned: true, Retry: million, Inbox: true}, 56 * hour, 0},
		"declared window":  {Transport{Scanned: true, Retry: million, Window: Declared(10 * hour)}, 66 * hour, 0},
		"scan is disabled": {Transport{Retry: twenty}, 593 * hour, 567 * hour},
	} {
		transports := stockTransports(Doctrine)
		transports[1] = test.failed
		transports[1].Name, transports[1].Type, transports[1].MaxAge = "failed", Doctrine, Declared(week)
		got, _ := RequireWithRenewal(transports, MaxThreshold).Recommended(10, 0)
		must.Equal(t, got, test.withRenewal, name, "with renewal")
		got, _ = Require(transports).Recommended(10, 0)
		must.Equal(t, got, test.byMaxAge, name, "by maxAge")
	}

	// Scans ignore an unreadable message in a work queue, so the window must cover its retries.
	transports := stockTransports(Doctrine)
	transports[0].Scanned, transports[0].Retry = true, million
	must.Equal(t, RequireWithRenewal(transports, MaxThreshold).Bounded, false, "work queue")
}

func TestRequire_CountsFailureQueueOfUncoveredTransport(t *testing.T) {
	transports := []Transport{
		{Name: "billing", Type: Doctrine, Inbox: true, FailureTransport: "billing_failed"},
		{Name: "billing_failed", Type: Doctrine, MaxAge: Declared(48 * hour)},
		{Name: "mail", Type: Doctrine, FailureTransport: "mail_failed"},
		{Name: "mail_failed", Type: Doctrine, MaxAge: Declared(720 * hour), Scanned: true},
	}
	for name, test := range map[string]struct {
		requirement Requirement
		deciding    string
		want        time.Duration
	}{
		"billing alone": {Require(transports[:2]), "billing", 82 * hour},
		"mail alone":    {Require(transports[2:]), "", 0},
		"by maxAge":     {Require(transports), "mail", 821 * hour},
		"by renewal":    {RequireWithRenewal(transports, MaxThreshold), "billing", 108 * hour},
	} {
		got, _ := test.requirement.Recommended(10, 0)
		must.Equal(t, got, test.want, name)
		must.Equal(t, test.requirement.Deciding, test.deciding, name)
	}
}

func TestSnapshotSpacing_CoversSlowestHandler(t *testing.T) {
	handlers := func(a, b time.Duration) []Transport {
		return []Transport{{MaxHandlerTime: Declared(a)}, {MaxHandlerTime: Declared(b)}}
	}
	must.Equal(t, SnapshotSpacing(handlers(hour, minute), 10), 132*minute)
	must.Equal(t, SnapshotSpacing(handlers(0, 0), 0), second, "instant handlers")
	must.Equal(t, SnapshotSpacing(stockTransports(Doctrine), 0), 2*DefaultMaxHandlerTime, "defaults")
}
