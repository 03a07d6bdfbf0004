package importer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Redelivery switches that affect other fields.
var (
	rejectRedelivered    = redeliveryField(redelivery.RejectRedelivered.Field)
	syncRetry            = redeliveryField(redelivery.SyncRetry.Field)
	syncFailureTransport = redeliveryField(redelivery.SyncFailureTransport.Field)
)

const (
	window        = "redelivery.window"
	retryStrategy = "redelivery.retryStrategy."
)

// redeliveryField returns the path of a field in the redelivery block.
func redeliveryField(field string) string { return "redelivery." + field }

// settingAt returns the type-specific duration setting at a path, or nil.
func settingAt(path string) *redelivery.Definition {
	field, below := strings.CutPrefix(path, redeliveryField(""))
	if !below {
		return nil
	}
	return redelivery.SettingOf(field)
}

// switchAt returns the boolean setting at a path, or nil. True always lengthens the window.
func switchAt(path string) *redelivery.Switch {
	field, below := strings.CutPrefix(path, redeliveryField(""))
	if !below {
		return nil
	}
	return redelivery.SwitchOf(field)
}

// The largest values that the API accepts.
const (
	maxRetries    = 1_000_000
	maxMultiplier = 1000
)

func (d *declarer) declareRedelivery() error {
	if !d.transport.Type().CanReturn() {
		return nil
	}
	if all := d.transport.UnknownOptions; all.IsSet() {
		d.unknown("redelivery", all)
		d.unbounded = append(d.unbounded, "the options")
	}
	if !d.transport.Type().HasBroker() {
		return d.declareInProcess()
	}
	d.declareRejection()
	for _, setting := range d.transport.Type().Settings() {
		if err := d.declareSetting(setting); err != nil {
			return err
		}
	}
	d.declareReplayWindow()
	return d.declareRetryStrategy()
}

// declareInProcess handles a transport without a broker, whose retry strategy applies only if retry
// is on.
func (d *declarer) declareInProcess() error {
	forwards, err := d.declareSwitch(redelivery.SyncFailureTransport.Option, syncFailureTransport)
	if err != nil {
		return err
	}
	if forwards && !d.configuration.FailureTransportOf(d.transport).IsSet() {
		option := d.transport.Setting(redelivery.SyncFailureTransport.Option)
		return &messenger.Error{
			At: option.At, Message: option.Key + " is on, but no failure transport is configured: " +
				"Symfony refuses the transport",
		}
	}
	retries, err := d.declareSwitch(redelivery.SyncRetry.Option, syncRetry)
	if err != nil || !retries {
		return err
	}
	return d.declareRetryStrategy()
}

// declareSwitch returns whether the option is on, or may be.
func (d *declarer) declareSwitch(option, path string) (on bool, err error) {
	on, known, err := d.transport.BoolOption(option)
	if err != nil {
		return false, err
	}
	field := d.transport.Setting(option)
	_, named := d.result.Field("failureTransport")
	switch {
	case !known:
		d.unknown(path, field)
		d.unbounded = append(d.unbounded, field.Key)
		return true, nil
	case on && path == syncFailureTransport && !named:
		// The failure transport is not known, or is the transport itself: the API server
		// would refuse the field without one.
		if d.result.HasNote("failureTransport") {
			d.note(path, field.At, "%s is on: declare it beside the failure transport", field.Key)
		}
	case field.IsSet():
		d.set(path, fmt.Sprint(on), Bool, field)
	}
	return on, nil
}

// declareRejection imports reject_redelivered_messages. An unknown value leaves the default, which
// gives the longer window.
func (d *declarer) declareRejection() {
	option := d.configuration.RejectRedelivered
	if !slices.Contains(d.transport.Type().Switches(), redelivery.RejectRedelivered) || !option.IsSet() {
		return
	}
	if option.IsUnknown() {
		d.unknown(rejectRedelivered, option)
		return
	}
	d.set(rejectRedelivered, fmt.Sprint(!d.configuration.HandlesRedelivered()), Bool, option)
}

func (d *declarer) declareSetting(setting *redelivery.Definition) error {
	path := redeliveryField(setting.Field)
	without, own, beside := d.transport.Setting(setting.ZeroWithout), d.transport.Setting(setting.Option),
		d.transport.Setting(setting.Beside)
	if setting == redelivery.VisibilityTimeout {
		beside = d.rejectionDelay()
	}
	switch {
	case setting.Option == "":
		return nil
	// the text 'false' is true to PHP
	case setting.ZeroWithout != "" && without.Kind == messenger.Bool && without.Text() == "false":
		d.set(path, "0s", Text, without)
		return nil
	case setting.Beside != "" || beside.IsSet():
		return d.declareCombined(setting, own, beside)
	case !own.IsSet():
		return nil
	}
	return d.setDuration(path, own, setting.Unit)
}

// declareCombined imports a setting that is derived from two options.
func (d *declarer) declareCombined(setting *redelivery.Definition, own, beside messenger.Field) error {
	path := redeliveryField(setting.Field)
	var times [2]*time.Duration
	source := own
	for i, option := range []messenger.Field{own, beside} {
		if !option.IsSet() {
			continue
		}
		duration, known, err := d.duration(path, option, setting.Unit)
		if err != nil || !known {
			return err
		}
		times[i], source = &duration, option
	}
	if !source.IsSet() {
		return nil
	}
	together := setting.With(times[0], times[1])
	if times[1] == nil && together > *times[0] {
		source.Key += fmt.Sprintf(" (%s is %s by default)", setting.Beside, redelivery.Human(together))
	}
	d.set(path, redelivery.Human(together), Text, source)
	return nil
}

// describeNumber quotes the value only if it is a number. Other text may be a misplaced password.
func describeNumber(field messenger.Field) string {
	if _, err := strconv.ParseFloat(field.Text(), 64); err != nil {
		return " is not a number"
	}
	return fmt.Sprintf(" is %q", field.Text())
}

func (d *declarer) setDuration(path string, source messenger.Field, unit time.Duration) error {
	duration, known, err := d.duration(path, source, unit)
	if known {
		d.set(path, redelivery.Human(duration), Text, source)
	}
	return err
}

// duration parses a duration. If the value is unresolved, it adds a note instead.
func (d *declarer) duration(
	path string, source messenger.Field, unit time.Duration,
) (duration time.Duration, known bool, err error) {
	if source.IsUnknown() {
		d.unknown(path, source)
		d.unbounded = append(d.unbounded, source.Key)
		return 0, false, nil
	}
	duration, valid := source.Duration(unit)
	if !valid {
		return 0, false, &messenger.Error{
			At: source.At, Message: fmt.Sprintf("%s%s: a number from 0 to 292 years was expected",
				source.Key, describeNumber(source)),
		}
	}
	return duration, true, nil
}

func (d *declarer) declareRetryStrategy() error {
	retry := d.transport.Retry
	if retry.Service.IsSet() {
		d.set(retryStrategy+"service", retry.Service.Value.String(), Text, retry.Service)
		d.note(retryStrategy+"maxTotal", retry.Service.At,
			"the service %s decides the retry delays, so nothing is pruned: declare their largest sum for one message",
			messenger.MaskValue(retry.Service.Value.String()))
		return nil
	}
	if err := d.setNumber(retryStrategy+"maxRetries", retry.MaxRetries, Integer, maxRetries); err != nil {
		return err
	}
	if retry.Delay.IsSet() {
		if err := d.setDuration(retryStrategy+"delay", retry.Delay, time.Millisecond); err != nil {
			return err
		}
	}
	if err := d.setNumber(retryStrategy+"multiplier", retry.Multiplier, Text, maxMultiplier); err != nil {
		return err
	}
	if retry.MaxDelay.IsSet() {
		if err := d.setDuration(retryStrategy+"maxDelay", retry.MaxDelay, time.Millisecond); err != nil {
			return err
		}
	}
	return d.setNumber(retryStrategy+"jitter", retry.Jitter, Text, 1)
}

func (d *declarer) setNumber(path string, source messenger.Field, kind Kind, limit float64) error {
	if !source.IsSet() {
		return nil
	}
	if source.IsUnknown() {
		d.unknown(path, source)
		d.unbounded = append(d.unbounded, source.Key)
		return nil
	}
	number, err := strconv.ParseFloat(source.Text(), 64)
	if err != nil || number < 0 || number > limit {
		return &messenger.Error{
			At: source.At, Message: fmt.Sprintf("%s%s: a manifest holds 0 to %v",
				source.Key, describeNumber(source), limit),
		}
	}
	d.set(path, decimal(number), kind, source)
	return nil
}

// decimal formats a number with the nine decimal places of a Kubernetes quantity.
func decimal(number float64) string {
	text := strconv.FormatFloat(number, 'f', 9, 64)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

const replayWindow = redelivery.ReplayWindowField

// declareReplayWindow asks for replayWindow if the broker retains handled messages. For example,
// Symfony dead-letters a handled message whenever RabbitMQ lost its acknowledgement.
func (d *declarer) declareReplayWindow() {
	kept := d.transport.KeepsHandled()
	if len(kept) == 0 {
		return
	}
	d.note(replayWindow, kept[0].At,
		"with %s the broker retains handled messages: declare how long after handling they can be replayed, "+
			"or 0s for never", kept[0].Key)
	d.unbounded = append(d.unbounded, "the replay window")
}

// rejectionDelay returns how long SQS hides a rejected message that it does not delete. The delay
// adds to the visibility timeout.
func (d *declarer) rejectionDelay() messenger.Field {
	deletes, delay := d.transport.Setting("delete_on_rejection"), d.transport.Setting("retry_delay")
	if !deletes.IsSet() || deletes.IsTrue() || delay.Text() == "0" {
		return messenger.Field{}
	}
	return delay
}

const maxDowntime = "redelivery.maxDowntime"

// noteCooldown asks for maxDowntime if a cooldown can pause the workers for longer than its default.
func (d *declarer) noteCooldown() {
	cooldown := d.transport.Cooldown
	longest, limited := cooldown.Longest()
	if !cooldown.Enabled.IsTrue() || !d.transport.Type().HasBroker() || d.isThirdParty() || limited &&
		longest <= redelivery.DefaultMaxDowntime {
		return
	}
	counted := redelivery.Human(redelivery.DefaultMaxDowntime)
	at := cooldown.Enabled.At
	switch service := cooldown.Service(); {
	case service.IsSet():
		d.note(maxDowntime, at,
			"the service %s decides how long a cooldown pauses the workers: declare the longest pause if it exceeds %s",
			messenger.MaskValue(service.Value.String()), counted)
	case limited:
		d.note(maxDowntime, at,
			"a cooldown can pause the workers for %s, but the default is %s: declare at least the pause",
			redelivery.Human(longest), counted)
	default:
		d.note(maxDowntime, at,
			"the cooldown has no known max_delay: set one below %s, or declare the longest pause here", counted)
	}
}
