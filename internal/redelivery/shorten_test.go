package redelivery

import (
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// shortened returns a copy of the transports with the result of Shorten applied.
func shortened(transports []Transport, term Term, to time.Duration) []Transport {
	transports = slices.Clone(transports)
	for i := range transports {
		switch t := &transports[i]; {
		case term.Name == TermReplay:
			t.ReplayWindow.Value = min(t.ReplayWindow.Value, to)
		case t.Name == term.Transport:
			t.MaxAge.Value = to
		}
	}
	return transports
}

func TestShorten_FindsUserControlledTerm(t *testing.T) {
	const stay, outboxStay = "stay in the failure transport (failed)", "stay in the outbox's failure transport (failed)"
	orders := at("orders", Transport{Type: AMQP, FailureTransport: "failed"})
	failed := func(age time.Duration) Transport { return at("failed", Transport{Type: AMQP, MaxAge: Declared(age)}) }
	for name, test := range map[string]struct {
		retention  time.Duration
		transports []Transport
		want       string // term to shorten, or "" if there is none
	}{
		"the stay in a failure transport": {168 * hour, []Transport{orders, failed(336 * hour)}, stay},
		"to less than an hour":            {32 * hour, []Transport{orders, failed(336 * hour)}, stay},
		"the longer of two": {168 * hour,
			[]Transport{orders, at("failed", Transport{Type: AMQP, MaxAge: Declared(200 * hour), FailureTransport: "last"}),
				at("last", Transport{Type: AMQP, MaxAge: Declared(20 * hour)})}, stay},
		"one stay that counts twice": {168 * hour,
			[]Transport{at("orders", Transport{Type: AMQP, FailureTransport: "failed", Outbox: "outbox"}),
				at("outbox", Transport{Type: Doctrine, FailureTransport: "failed"}), failed(100 * hour)}, outboxStay},
		"of two transports with one failure transport": {
			168 * hour, []Transport{
				orders, at("slow", Transport{Type: AMQP, FailureTransport: "failed", MaxDowntime: Declared(50 * hour)}),
				failed(336 * hour),
			}, stay,
		},
		"the replay window": {
			168 * hour, []Transport{
				at("orders", Transport{Type: AMQP, ReplayWindow: Declared(300 * hour)}),
				at("mail", Transport{Type: AMQP, ReplayWindow: Declared(200 * hour)}),
			}, TermReplay,
		},

		"a stay that is too short to matter": {
			168 * hour, []Transport{
				at("orders", Transport{Type: AMQP, FailureTransport: "failed", MaxDowntime: Declared(400 * hour)}),
				failed(10 * hour),
			}, "",
		},
		"another transport needs too much": {
			168 * hour, []Transport{
				orders, failed(336 * hour), at("kafka", Transport{Type: Custom, Window: Declared(200 * hour)}),
			}, "",
		},
		"a declared window is what it is": {
			168 * hour, []Transport{at("kafka", Transport{Type: Custom, Window: Declared(200 * hour)})}, "",
		},
		"the retention suffices":               {168 * hour, []Transport{orders, failed(10 * hour)}, ""},
		"nothing bounds the stay in the first": {168 * hour, []Transport{orders, at("failed", Transport{Type: AMQP})}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			term, to, possible := Require(test.transports).Shorten(test.retention, 10)
			if !possible || test.want == "" {
				must.Equal(t, possible, test.want != "", "something can be shortened, and that is", term.String())
				return
			}
			must.Equal(t, term.String(), test.want)
			if !Protects(test.retention, Require(shortened(test.transports, term, to)), 10) {
				t.Errorf("with %s the retention still does not suffice", to)
			}
			if more := to + hour; Protects(test.retention, Require(shortened(test.transports, term, more)), 10) {
				t.Errorf("%s is shorter than necessary: %s would do", to, more)
			}
		})
	}
}
