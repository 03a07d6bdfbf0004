package importer

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

func (r *Result) importTransport(t *messenger.Transport) *section {
	s := &section{name: t.Name}
	if !t.DSNKnown() {
		r.reject(t.DSN, "is not a DSN."+r.dumpHint())
		return s
	}
	s.set("type", string(t.Type), "", equal)
	s.set("inbox", r.covers(t), true, equal)
	if enabled := t.Get("inbox", "enabled"); enabled.IsVariable() && !t.HasInbox {
		s.todos = append(s.todos, fmt.Sprintf("The inbox is off, because %[1]s is false. "+
			"If it is true when Symfony compiles the container, pass --set-env %[1]s=1.", enabled.Variable()))
	}
	r.importReference(s, "outbox", t.Outbox)
	r.importReference(s, "failureTransport", t.FailureTransport)
	for _, setting := range t.Type.Settings() {
		r.importSetting(s, t, setting)
	}
	r.importConsumerTimeout(s, t)
	if t.Type == redelivery.Sync {
		r.requireBool(t.Option("retry"))
		r.requireBool(t.Option("failure_transport"))
	}
	syncRetries := t.Type == redelivery.Sync && t.Option("retry").IsTrue()
	if t.Type.HasBroker() || syncRetries {
		r.importRetries(s, t)
	}
	r.importQueue(s, t)
	return s
}

func (r *Result) dumpHint() string {
	if r.config.Complete {
		return ""
	}
	return fmt.Sprintf(" If a bundle provides it, add --console or pass the output of %q.", r.config.DumpCommand())
}

func (r *Result) importReference(s *section, path string, target messenger.Value) {
	if target.IsSet() && (target.Text() == s.name || r.config.Transport(target.Text()) == nil) {
		r.reject(target, "does not name another configured transport."+r.dumpHint())
	}
	s.set(path, target.Text(), "", equal)
}

func (r *Result) requireBool(value messenger.Value) {
	if _, valid := dsn.ParseBool(value.Text()); !valid || value.IsUnknown() {
		r.reject(value, "is neither true nor false.")
	}
}

// notNumber does not quote the value, which may be a misplaced password.
const notNumber = "is not a number of 0 or more."

func (r *Result) duration(value messenger.Value, unit, fallback time.Duration) time.Duration {
	if !value.IsSet() {
		return fallback
	}
	duration, ok := value.Duration(unit)
	if !ok {
		r.reject(value, notNumber)
	}
	return duration
}

func (r *Result) importSetting(s *section, t *messenger.Transport, setting *redelivery.Definition) {
	if setting.Option == "" {
		return
	}
	option := t.Option(setting.Option)
	addend := t.Option(setting.Addend)
	if deletes := t.Option("delete_on_rejection"); t.Type == redelivery.SQS && deletes.IsSet() && !deletes.IsTrue() {
		addend = t.Option("retry_delay") // SQS hides a rejected message for this long.
	}
	value := r.duration(option, setting.Unit, setting.Default)
	switch {
	case t.Option(setting.ZeroWithout).IsFalse():
		value = 0
	case addend.IsSet():
		value = setting.With(&value, new(r.duration(addend, setting.Unit, 0)))
	case setting.Addend != "":
		value = setting.With(&value, nil)
	case setting.DefaultIsLimit && !option.IsSet():
		return // The broker's own setting applies.
	}
	match := atLeast
	if setting.ZeroIsLongest {
		match = atLeastNonzero
	}
	s.set("redelivery."+setting.Field, value, setting.Default, match)
}

// importConsumerTimeout copies the longest x-consumer-timeout of an AMQP transport's queues, if it
// exceeds RabbitMQ's default.
func (r *Result) importConsumerTimeout(s *section, t *messenger.Transport) {
	setting := redelivery.ConsumerTimeout
	arguments := t.QueueArguments("x-consumer-timeout")
	if slices.ContainsFunc(arguments, messenger.Value.IsUnknown) {
		s.todos = append(s.todos,
			"A queue argument is unknown. If it sets x-consumer-timeout, copy it to redelivery.consumerTimeout.")
	}
	var longest time.Duration
	for _, argument := range arguments {
		if !argument.IsUnknown() {
			longest = max(longest, r.duration(argument, time.Millisecond, 0))
		}
	}
	if longest > setting.Default {
		s.set("redelivery."+setting.Field, longest, setting.Default, atLeast)
	}
}

// retryLimit is the largest maxRetries that the CRD accepts.
const retryLimit = 1_000_000

func (r *Result) importRetries(s *section, t *messenger.Transport) {
	const prefix = "redelivery.retryStrategy."
	retry := t.Get("retry_strategy")
	s.set(prefix+"service", retry.Get("service").Text(), "", equal)
	if retry.Get("service").Text() != "" {
		return
	}
	number := func(path, key string, fallback, limit float64) {
		value, ok := dsn.ParseNumber(retry.Get(key).Text())
		if !retry.Get(key).IsSet() {
			value = fallback
		} else if !ok || value < 0 {
			r.reject(retry.Get(key), notNumber)
		}
		s.set(prefix+path, intOrString(min(value, limit)), intOrString(fallback), atLeast)
	}
	number("maxRetries", "max_retries", float64(redelivery.DefaultMaxRetries), retryLimit)
	// The operator assumes that a sync transport does not retry unless the manifest declares a
	// strategy, so write maxRetries even if it has Symfony's default value.
	if t.Type == redelivery.Sync {
		s.fields[len(s.fields)-1].fallback = 0
	}
	s.set(prefix+"delay", r.duration(retry.Get("delay"), time.Millisecond, redelivery.DefaultDelay), redelivery.DefaultDelay, atLeast)
	number("multiplier", "multiplier", float64(redelivery.DefaultMultiplier)/float64(redelivery.One), math.MaxFloat64)
	s.set(prefix+"maxDelay", r.duration(retry.Get("max_delay"), time.Millisecond, 0), time.Duration(0), looserLimit)
	number("jitter", "jitter", float64(redelivery.DefaultJitter)/float64(redelivery.One), math.MaxFloat64)
}

// intOrString formats a number for the API, which has no floats.
func intOrString(number float64) any {
	if number == math.Trunc(number) && number <= math.MaxInt32 {
		return int(number)
	}
	return strconv.FormatFloat(number, 'f', -1, 64)
}

// importQueue says where a scan finds the transport's messages. A scan of the wrong table or stream would
// find no waiting message, and so permit deleting records that are still needed.
func (r *Result) importQueue(s *section, t *messenger.Transport) {
	isWorkQueue := !r.config.IsFailureTransport(t) && !r.config.IsOutbox(t) && !r.isBeingDrained(t)
	runsCanScan := r.Unsupported == nil // Runs need an inbox in PostgreSQL.
	switch {
	case t.Type == redelivery.Doctrine:
		r.importDoctrineQueue(s, t)
	case t.Type == redelivery.Redis && !isWorkQueue && runsCanScan:
		r.importRedisQueue(s, t)
	}
	// No window covers an old failure queue, so only a scan keeps its records.
	if s.url != "" && r.isBeingDrained(t) {
		s.set("scan", true, true, equal)
	}
}

func (r *Result) importDoctrineQueue(s *section, t *messenger.Transport) {
	isOutsidePostgreSQL := r.config.Doctrine.OtherDatabase(t.Connection()) != ""
	if r.Unsupported != nil || isOutsidePostgreSQL {
		s.set("scan", false, true, equal)
		return
	}
	if t.Connection() != r.inbox.Connection {
		s.url = "the URL of the Doctrine connection of " + t.Name
		s.set("queue.secretRef.name", r.secretFor("database", t.Connection(), s.url), "", present)
	}
	s.set("queue.name", r.queueName(t), "", equalIfSet)
	table := strings.ToLower(t.QueueTable().Text())
	if !tableName.MatchString(table) {
		r.reject(t.QueueTable(), notTableName)
	}
	s.set("queue.table", table, redelivery.DefaultQueueTable, sameTable)
}

func (r *Result) importRedisQueue(s *section, t *messenger.Transport) {
	if t.BrokerInOptions() {
		r.note("Transport %q cannot be scanned, because its options select the server. Move them into the DSN.", t.Name)
		return
	}
	s.url = "the DSN of " + t.Name
	var match matcher // A failure queue on a route can declare maxAge instead.
	if r.isBeingDrained(t) {
		match = present
	}
	s.set("queue.secretRef.name", r.secretFor("redis", t.BrokerID(), s.url), "", match)
	// Always write the name. Transports on one server share a Secret, whose DSN may name another stream.
	s.set("queue.name", r.queueName(t), "", equalIfSet)
}

func (r *Result) queueName(t *messenger.Transport) string {
	value := t.QueueName()
	text := value.Text()
	if text == "" || strings.Contains(text, "@") || messenger.MaskValue(text) != text {
		r.reject(value, "has no usable queue name. Check that its credentials are URL-encoded.")
	}
	return text
}

// isBeingDrained reports whether a transport is configured like the old failure queue after a move: it names
// itself as its failure transport, so that messenger:failed:retry still finds it.
func (r *Result) isBeingDrained(t *messenger.Transport) bool {
	namesItself := t.Get("failure_transport").Text() == t.Name
	return namesItself && !t.HasInbox && !r.config.IsFailureTransport(t)
}

// skipUnrelatedDatabases sets scan: false on the transports of a database that holds no failure queue and
// no outbox. Runs would otherwise need its URL, and it may not even be PostgreSQL.
func (r *Result) skipUnrelatedDatabases() {
	failuresAndOutboxes := policy.ScannedFailuresAndOutboxes(r.Spec)
	neededConnections := map[string]bool{}
	for i, t := range r.config.Transports {
		needsScan := r.isBeingDrained(t) || slices.Contains(failuresAndOutboxes, &r.Spec.Transports[i])
		if t.Type == redelivery.Doctrine && needsScan {
			neededConnections[t.Connection()] = true
		}
	}
	scanned := policy.ScannedTransports(r.Spec)
	for i, t := range r.config.Transports {
		declared := &r.Spec.Transports[i]
		isUnrelated := t.Type == redelivery.Doctrine && !neededConnections[t.Connection()]
		if !isUnrelated || !slices.Contains(scanned, declared) {
			continue
		}
		declared.Scan = new(false)
		r.transports[i].set("scan", false, true, nil)
		r.note("Transport %q has scan: false. If failed messages still wait there, follow docs/guides/move.md.", t.Name)
		// The secretRef stays, because it says that the table is not in the inbox's database. Nothing reads it.
		r.transports[i].url = ""
		r.secrets = slices.DeleteFunc(r.secrets, func(s secret) bool { return s.name == declared.Queue.SecretRef.Name })
	}
}

// addTodos asks for the facts on which the window depends but that no configuration contains.
func (r *Result) addTodos() {
	r.pauseForUnreadFiles()
	onRoutes := policy.TransportsOnRoutes(r.Spec)
	scanned := policy.ScannedTransports(r.Spec)
	for i, t := range r.config.Transports {
		if !slices.Contains(onRoutes, t.Name) {
			continue
		}
		s := r.transports[i]
		isScanned := slices.Contains(scanned, &r.Spec.Transports[i])
		switch {
		case t.Type == redelivery.Custom:
			s.todos = append(s.todos, "Set redelivery.window to the longest time until this broker redelivers a handled message.")
		case t.Type.HasBroker() && r.config.IsFailureTransport(t) && !isScanned:
			s.todos = append(s.todos, "This queue cannot be scanned. Set redelivery.maxAge to the longest time that a message stays in it.")
		}
		if renewed := isScanned && r.config.IsFailureTransport(t); !renewed && t.Type != redelivery.Custom {
			r.noteRetries(s, t)
		}
		// Make replayWindow mandatory. The operator cannot see that a broker keeps handled messages, and
		// would assume that they are never replayed.
		if t.KeepsHandled().IsSet() {
			s.required = redelivery.ReplayWindowField
			s.todos = append(s.todos, "The broker keeps handled messages. Set redelivery.replayWindow to how late you replay them, or 0s.")
		}
		r.noteDelays(t)
	}
}

// pauseForUnreadFiles suspends pruning, because an unread file can add a failure queue, lengthen the
// retries or select another database.
func (r *Result) pauseForUnreadFiles() {
	for _, warning := range []string{r.config.UnreadWarning(), r.config.UnreadDoctrineWarning()} {
		if warning != "" {
			r.shared.todos = append(r.shared.todos, warning)
			r.Spec.Pruning.Suspend = true
		}
	}
	r.shared.set("pruning.suspend", r.Spec.Pruning.Suspend, false, nil)
}

// noteRetries points out a retry strategy whose total delay the manifest does not state.
func (r *Result) noteRetries(s *section, t *messenger.Transport) {
	if t.Get("retry_strategy", "service").Text() != "" {
		s.todos = append(s.todos, "Set redelivery.retryStrategy.maxTotal to the service's longest total delay for one message.")
	} else if retries, _ := dsn.ParseNumber(t.Get("retry_strategy", "max_retries").Text()); retries > retryLimit {
		r.note("The window allows for only %d retries of transport %q. Lower its max_retries.", retryLimit, t.Name)
	}
}

// noteDelays points out settings that can exceed the default handler time or downtime.
func (r *Result) noteDelays(t *messenger.Transport) {
	for _, value := range []messenger.Value{t.Get("rate_limiter"), t.Option("prefetch_count")} {
		if value.IsSet() && value.Text() != "0" {
			r.note("With %s, messages wait in the worker. Include that wait in redelivery.maxHandlerTime.", value.Key)
		}
	}
	if cooldown := t.Get("cooldown_strategy"); cooldown.Get("enabled").IsTrue() {
		r.note("With %s, workers pause. Include the longest pause in spec.redelivery.maxDowntime.", cooldown.Key)
	}
}
