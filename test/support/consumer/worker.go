package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Outcome is the result of processing one delivery.
type Outcome string

// Possible outcomes.
const (
	// Idle: no message was ready.
	Idle Outcome = "idle"
	// Handled: the work is committed and the message acknowledged.
	Handled Outcome = "handled"
	// Skipped: the inbox already had a record, so the message was only acknowledged.
	Skipped Outcome = "skipped"
	// Buffered: a batch handler buffered the message, which has no record and no acknowledgement.
	Buffered Outcome = "buffered"
	// Retried: the handler failed, and the message was republished.
	Retried Outcome = "retried"
	// Discarded: the retries are exhausted, and there is no failure transport.
	Discarded Outcome = "discarded"
	// SentToFailure: the retries are exhausted, and the message moved to the failure transport.
	SentToFailure Outcome = "sent to failure transport"
)

// ErrBuffered is returned by a batch handler that buffered the message instead of handling it.
var ErrBuffered = errors.New("message is buffered")

// Step is a point in the handling of a delivery at which a test can inject a crash.
type Step string

// Steps in the order in which they occur.
const (
	StepReceived     Step = "received"     // the broker delivered the message
	StepRecorded     Step = "recorded"     // the inbox record was inserted or found; the transaction is open
	StepWorked       Step = "worked"       // the handler returned; the transaction is open
	StepCommitted    Step = "committed"    // the handler's changes and the record are committed
	StepAcknowledged Step = "acknowledged" // the message was acknowledged after a commit
)

// Worker handles the messages of one transport sequentially.
type Worker struct {
	// Transport is the name that the inbox records.
	Transport string
	// Broker delivers the messages.
	Broker Broker
	// Database is the connection that the handler and the inbox share.
	Database *pgx.Conn
	// Retention is Symfony's inbox.retention. If 0, it is seven days.
	Retention time.Duration
	// Handle processes a message. The transaction is committed unless Handle returns an error.
	Handle func(ctx context.Context, tx pgx.Tx, message Message) error
	// MaxRetries is the maximum number of times that a failed message is republished.
	MaxRetries int
	// RetryDelay is the delay before the first retry. It doubles with each retry.
	RetryDelay time.Duration
	// Failure, if not nil, receives messages whose retries are exhausted.
	Failure Broker
	// Trace, when not nil, is called at each step. A crash between StepCommitted and
	// StepAcknowledged loses the acknowledgement.
	Trace func(step Step, delivery Delivery)
	// Failed, if not nil, is called with each handler error.
	Failed func(message Message, err error)
}

// HandleNext receives one message, records and handles it in one transaction, and acknowledges it.
// An error leaves the message unacknowledged.
func (w *Worker) HandleNext(ctx context.Context) (Outcome, error) {
	delivery, ready, err := w.Broker.Receive(ctx)
	if err != nil {
		return Idle, err
	}
	if !ready {
		return Idle, nil
	}
	w.trace(StepReceived, delivery)
	if delivery.Redelivered {
		// Symfony counts a RabbitMQ redelivery as a retry, so that a message cannot crash workers forever.
		return w.retry(ctx, delivery)
	}
	outcome, err := w.Process(ctx, delivery)
	var failed *handlerError
	switch {
	case errors.As(err, &failed):
		if w.Failed != nil {
			w.Failed(delivery.Message, failed.cause)
		}
		return w.retry(ctx, delivery)
	case err != nil:
		return Idle, err
	case outcome == Buffered:
		return Buffered, nil
	case outcome == Skipped:
		return Skipped, w.Broker.Acknowledge(ctx, delivery)
	}
	w.trace(StepCommitted, delivery)
	if err := w.Broker.Acknowledge(ctx, delivery); err != nil {
		return Idle, err
	}
	w.trace(StepAcknowledged, delivery)
	return Handled, nil
}

// Process runs Symfony's statement sequence in one transaction and returns Handled, Skipped or Buffered. It
// does not use the broker. Symfony collects garbage for one new message in 1000; Process does so for every one.
func (w *Worker) Process(ctx context.Context, delivery Delivery) (Outcome, error) {
	outcome := Handled
	err := pgx.BeginFunc(ctx, w.Database, func(tx pgx.Tx) error {
		isNew, err := record(ctx, tx, w.Transport, delivery.ID)
		if err != nil {
			return err
		}
		w.trace(StepRecorded, delivery)
		if !isNew {
			outcome = Skipped
			return nil
		}
		if err = collectGarbage(ctx, tx, w.Transport, cmp.Or(w.Retention, defaultRetention)); err != nil {
			return err
		}
		switch err = w.Handle(ctx, tx, delivery.Message); {
		case errors.Is(err, ErrBuffered):
			outcome = Buffered
			return forget(ctx, tx, w.Transport, delivery.ID)
		case err != nil:
			return &handlerError{messageID: delivery.ID, cause: err}
		}
		w.trace(StepWorked, delivery)
		return nil
	})
	return outcome, err
}

func (w *Worker) trace(step Step, delivery Delivery) {
	if w.Trace != nil {
		w.Trace(step, delivery)
	}
}

// retry republishes the message before rejecting the original, as Symfony does. A crash in between
// duplicates the message instead of losing it.
func (w *Worker) retry(ctx context.Context, delivery Delivery) (Outcome, error) {
	if delivery.Retries >= w.MaxRetries {
		return w.giveUp(ctx, delivery)
	}
	retried := delivery.Message
	retried.Retries++
	if err := w.Broker.Publish(ctx, retried, w.RetryDelay<<delivery.Retries); err != nil {
		return Idle, err
	}
	return Retried, w.Broker.Reject(ctx, delivery)
}

// giveUp moves the message to the failure transport, if any, and resets its retry count.
func (w *Worker) giveUp(ctx context.Context, delivery Delivery) (Outcome, error) {
	if w.Failure == nil {
		return Discarded, w.Broker.Reject(ctx, delivery)
	}
	fresh := delivery.Message
	fresh.Retries = 0
	if err := w.Failure.Publish(ctx, fresh, 0); err != nil {
		return Idle, err
	}
	return SentToFailure, w.Broker.Reject(ctx, delivery)
}

// handlerError distinguishes a handler failure from a database or broker error.
type handlerError struct {
	messageID string
	cause     error
}

func (e *handlerError) Error() string {
	return fmt.Sprintf("handle message %s: %v", e.messageID, e.cause)
}

func (e *handlerError) Unwrap() error { return e.cause }
