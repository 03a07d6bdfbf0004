package importer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// The fields below redelivery that decide more than their own value.
var (
	rejectRedelivered    = redeliveryField(redelivery.RejectRedelivered.Field)
	syncRetry            = redeliveryField(redelivery.SyncRetry.Field)
	syncFailureTransport = redeliveryField(redelivery.SyncFailureTransport.Field)
)

const (
	window        = "redelivery.window"
	retryStrategy = "redelivery.retryStrategy."
)

// redeliveryField is the path below a transport of a field of its redelivery.
func redeliveryField(field string) string { return "redelivery." + field }

// settingAt is the setting of a transport type at a path below the transport; nil when there is none.
func settingAt(path string) *redelivery.Definition {
	field, below := strings.CutPrefix(path, redeliveryField(""))
	if !below {
		return nil
	}
	return redelivery.SettingOf(field)
}

// switchAt is the same for what is true or false; with true a message comes back later.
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

func (d *declaring) declareRedelivery() error {
	if !d.transport.Type().CanReturn() {
		return nil
	}
	if all := d.transport.UnknownOptions; all.IsSet() {
		d.unknown("redelivery", all)
		d.unbounded = append(d.unbounded, "what options hold")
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
	d.declareKept()
	return d.declareRetryStrategy()
}

// declareInProcess is for a transport without a broker. It declares a strategy only for one that retries.
func (d *declaring) declareInProcess() error {
	forwards, err := d.declareSwitch(redelivery.SyncFailureTransport.Option, syncFailureTransport)
	if err != nil {
		return err
	}
	if forwards && !d.configuration.FailureTransportOf(d.transport).IsSet() {
		option := d.transport.Setting(redelivery.SyncFailureTransport.Option)
		return &messenger.Error{At: option.At, Message: option.Key + " is on, but no failure transport is configured: Symfony refuses the transport"}
	}
	retries, err := d.declareSwitch(redelivery.SyncRetry.Option, syncRetry)
	if err != nil || !retries {
		return err
	}
	return d.declareRetryStrategy()
}

// declareSwitch returns whether the option is on, or may be.
func (d *declaring) declareSwitch(option, path string) (on bool, err error) {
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

// declareRejection declares whether a message reaches the handlers as the broker redelivers it.
// What is not known counts as the default, with which it comes back later.
func (d *declaring) declareRejection() {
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

func (d *declaring) declareSetting(setting *redelivery.Definition) error {
	path := redeliveryField(setting.Field)
	without, own, beside := d.transport.Setting(setting.ZeroWithout), d.transport.Setting(setting.Option), d.transport.Setting(setting.Beside)
	if setting == redelivery.VisibilityTimeout {
		beside = d.hidesRejected()
	}
	switch {
	case setting.Option == "":
		return nil
	case setting.ZeroWithout != "" && without.Kind == messenger.Bool && without.Text() == "false": // the text 'false' is true to PHP
		d.set(path, "0s", Text, without)
		return nil
	case setting.Beside != "" || beside.IsSet():
		return d.declareTogether(setting, own, beside)
	case !own.IsSet():
		return nil
	}
	return d.setDuration(path, own, setting.Unit)
}

// declareTogether declares a setting to which another option adds.
func (d *declaring) declareTogether(setting *redelivery.Definition, own, beside messenger.Field) error {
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

// shownNumber quotes a number, and nothing else: the text may be a password that slipped.
func shownNumber(field messenger.Field) string {
	if _, err := strconv.ParseFloat(field.Text(), 64); err != nil {
		return " is no number"
	}
	return fmt.Sprintf(" is %q", field.Text())
}

func (d *declaring) setDuration(path string, source messenger.Field, unit time.Duration) error {
	duration, known, err := d.duration(path, source, unit)
	if known {
		d.set(path, redelivery.Human(duration), Text, source)
	}
	return err
}

// duration reads one for a field, and notes there what only the application's environment knows.
func (d *declaring) duration(path string, source messenger.Field, unit time.Duration) (duration time.Duration, known bool, err error) {
	if source.IsUnknown() {
		d.unknown(path, source)
		d.unbounded = append(d.unbounded, source.Key)
		return 0, false, nil
	}
	duration, valid := source.Duration(unit)
	if !valid {
		return 0, false, &messenger.Error{At: source.At, Message: fmt.Sprintf("%s%s: a number from 0 to 292 years was expected", source.Key, shownNumber(source))}
	}
	return duration, true, nil
}

func (d *declaring) declareRetryStrategy() error {
	retry := d.transport.Retry
	if retry.Service.IsSet() {
		d.set(retryStrategy+"service", retry.Service.Value.String(), Text, retry.Service)
		d.note(retryStrategy+"maxTotal", retry.Service.At, "how long can all the delays of one message be together? The service %s decides it, and without a bound no proof can be pruned", messenger.MaskValue(retry.Service.Value.String()))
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

func (d *declaring) setNumber(path string, source messenger.Field, kind Kind, limit float64) error {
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
		return &messenger.Error{At: source.At, Message: fmt.Sprintf("%s%s: a manifest holds 0 to %v", source.Key, shownNumber(source), limit)}
	}
	d.set(path, decimal(number), kind, source)
	return nil
}

// decimal keeps the nine digits that a quantity has.
func decimal(number float64) string {
	text := strconv.FormatFloat(number, 'f', 9, 64)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}
