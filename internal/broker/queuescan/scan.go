// Package queuescan streams the messages that wait in Doctrine tables and Redis streams, and extracts
// their ids. It never consumes, moves or removes a message.
package queuescan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Timeout limits the scan of all queues.
const Timeout = 10 * time.Minute

// UnreadError reports that a scan is complete except for sources that may well hold no waiting message:
// Redis streams that do not exist, or tables of ScanOtherTables that cannot be read.
type UnreadError struct {
	// Sources are the names of these streams and tables. Problem describes the first, with a next step.
	Sources []string
	Problem string
}

// Error returns the problem.
func (e *UnreadError) Error() string { return e.Problem }

func (e *UnreadError) add(source, format string, args ...any) {
	e.Sources = append(e.Sources, source)
	e.Problem = cmp.Or(e.Problem, fmt.Sprintf(format, args...))
}

// Message describes one waiting message.
type Message struct {
	// Source is the table or stream that holds the message.
	Source queuesource.Source
	// Queue is the queue_name of a Doctrine row, or the transport's name for a stream.
	Queue string
	// Row is the id of the table row or stream entry.
	Row string
	// Created is when the message last entered the queue. It restarts at each retry, and is zero
	// for a delayed Redis message.
	Created time.Time
	// IDs are the candidates for the message id; usually there is one.
	IDs []string
	// Unreadable reports that the message may have an id that is not in IDs.
	Unreadable bool
	// InWorkQueue reports that Queue belongs to no FailureOrOutbox target: its target has another role, or every
	// such target in its table names another queue. ScanOtherTables sets it for every declared table.
	InWorkQueue bool
	// Transport is the only target whose queue holds the message. It is empty if that is not known.
	Transport string

	// Only ScanDetails sets the following fields.

	// ID is the envelope's own id. It is empty if there is none, or if several of IDs could be the id.
	ID string
	// Class is the class of the message, or of the original if Symfony wrapped it. It is empty if
	// unknown. Like the other fields, it can contain any bytes.
	Class string
	// FailedIn is the transport that the latest failure stamp names. It is empty if that stamp is
	// absent or unreadable.
	FailedIn string
	// FailedElsewhere reports that an earlier failure stamp does not name FailedIn.
	FailedElsewhere bool
	// Available is when the delay of a Doctrine message ends. It is zero for a Redis message.
	Available time.Time
}

// scanFunc visits every message of one table or stream, and returns that source.
type scanFunc func(ctx context.Context, target Target, details bool, visit func(Message) error) (queuesource.Source, error)

var scanners = redelivery.Registry[scanFunc]{redelivery.Doctrine: scanTable, redelivery.Redis: scanStream}

// Types returns the transport types that can be scanned, in alphabetical order.
func Types() []redelivery.Type { return scanners.Types() }

// Scan calls visit for every message of the targets, including delayed and delivered ones, and
// returns the tables and streams that it read. Memory use does not depend on the
// number of messages. A message can be visited twice.
//
// The FailureOrOutbox targets must come first, each before those that its messages can move to.
// Otherwise a message that moves between them during the scan could be missed. A Doctrine table is
// read whole, whatever the target's queue name.
//
// An error from visit ends the scan and is returned unchanged. If a target fails, the others are
// still scanned and the first such error is returned. A table or stream that may lack messages, such
// as a replica, is read and then counts as failed. If only streams are missing, the error is an
// *UnreadError.
func Scan(ctx context.Context, targets []Target, visit func(Message) error) ([]queuesource.Source, error) {
	return scanAll(ctx, targets, mode{}, visit)
}

// ScanDetails is like Scan, but sets every field of Message. It costs more, because it reads up to
// 1 MiB of each message.
func ScanDetails(ctx context.Context, targets []Target, visit func(Message) error) ([]queuesource.Source, error) {
	return scanAll(ctx, targets, mode{details: true}, visit)
}

// mode selects the behavior of ScanDetails or ScanOtherTables.
type mode struct {
	details, otherTables bool
	named                []string // the other tables that queue.table names
}

func scanAll(ctx context.Context, targets []Target, how mode, visit func(Message) error) ([]queuesource.Source, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	var sources []queuesource.Source
	var firstErr error
	var unread UnreadError
	for _, target := range withoutRepeatedTables(targets) {
		scan, found := scanners[target.Type]
		if !found {
			firstErr = cmp.Or(firstErr, fmt.Errorf("scan transport %q: a queue of type %s cannot be scanned", target.Transport, target.Type))
			continue
		}
		var visitErr error
		owners := queueOwners(targets, target)
		source, err := scan(ctx, target, how.details, func(m Message) error {
			owner, isTarget := owners[m.Queue]
			inOtherQueue := owners != nil && !isTarget
			m.InWorkQueue = inOtherQueue || target.Role != FailureOrOutbox
			m.Transport = cmp.Or(m.Transport, owner)
			visitErr = visit(m)
			return visitErr
		})
		switch table := target.Place.Table; {
		case visitErr != nil:
			return sources, visitErr
		case err == nil:
			sources = append(sources, source)
		case slices.Contains(how.named, table):
			unread.add(table, "table %s cannot be read: %s. To exclude the table, set scan: false on its transport",
				table, explain(target, err))
		case how.otherTables:
			unread.add(table, "%s looks like a queue table but cannot be read: %s. %s",
				table, explain(target, err), ExclusionAdvice(table))
		case errors.Is(err, errNoStream):
			unread.add(source.String(), "%s does not exist. If the name is wrong, no record of transport %q is renewed: "+
				"correct it in the DSN or in queue.name. Otherwise run messenger:setup-transports%s",
				source, target.Transport, target.Role.removalAdvice())
		default:
			firstErr = cmp.Or(firstErr, ScanError(target.Transport, target.Role, explain(target, err)))
		}
	}
	if firstErr == nil && unread.Sources != nil {
		return sources, &unread
	}
	return sources, firstErr
}

// withoutRepeatedTables omits the targets whose table an earlier target reads. A failure queue or outbox is
// read again if another source came in between, because a message may have moved from there.
func withoutRepeatedTables(targets []Target) (needed []Target) {
	for _, target := range slices.CompactFunc(slices.Clone(targets), Target.SameTable) {
		if target.Role == FailureOrOutbox || !slices.ContainsFunc(needed, target.SameTable) {
			needed = append(needed, target)
		}
	}
	return needed
}

// queueOwners maps the queues of the FailureOrOutbox targets in a Doctrine table to their transports,
// or to "" if several use the queue. It returns nil for a stream. It also returns nil if such a target does
// not name its queue, because Symfony's default would be a guess.
func queueOwners(targets []Target, table Target) map[string]string {
	owners := map[string]string{}
	for _, target := range targets {
		if target.Role != FailureOrOutbox || !target.SameTable(table) {
			continue
		}
		if !target.namesQueue() {
			return nil
		}
		_, name := target.doctrineTable()
		if _, isShared := owners[name]; isShared {
			owners[name] = ""
		} else {
			owners[name] = target.Transport
		}
	}
	if len(owners) == 0 {
		return nil
	}
	return owners
}
