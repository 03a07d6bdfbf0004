package policy

import (
	"cmp"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Requirement computes the redelivery windows that the spec declares.
func Requirement(spec *v1alpha1.MessagingInboxSpec) redelivery.Requirement {
	return require(spec, declaredTransports(spec))
}

// routes is Requirement(spec).Windows without the durations.
func routes(spec *v1alpha1.MessagingInboxSpec) []redelivery.Window {
	return redelivery.Routes(declaredTransports(spec))
}

func declaredTransports(spec *v1alpha1.MessagingInboxSpec) []redelivery.Transport {
	transports := make([]redelivery.Transport, 0, len(spec.Transports))
	senders := map[v1alpha1.TransportName]bool{}
	for i := range spec.Transports {
		if transport := &spec.Transports[i]; transport.HasInbox() {
			// An outbox needs a failure transport too, for messages that the relay cannot publish.
			senders[transport.Name] = true
			senders[transport.Outbox] = true
		}
	}
	for i := range spec.Transports {
		transport := declaredTransport(&spec.Transports[i], spec.Redelivery)
		transport.FailureTransportUndeclared = senders[spec.Transports[i].Name] && transport.FailureTransport == "" &&
			!spec.DiscardsFailedMessages
		transports = append(transports, transport)
	}
	return transports
}

// auxiliaryTransports returns the transports used as an outbox or a failure transport.
func auxiliaryTransports(spec *v1alpha1.MessagingInboxSpec) map[v1alpha1.TransportName]bool {
	auxiliary := map[v1alpha1.TransportName]bool{}
	for i := range spec.Transports {
		auxiliary[spec.Transports[i].Outbox] = true
		auxiliary[spec.Transports[i].FailureTransport] = true
	}
	return auxiliary
}

func declaredTransport(transport *v1alpha1.Transport, common v1alpha1.RedeliverySpec) redelivery.Transport {
	own := transport.Redelivery
	if own == nil {
		own = &v1alpha1.TransportRedelivery{}
	}
	declared := redelivery.Transport{
		Name:                 string(transport.Name),
		Type:                 redelivery.Type(transport.Type),
		Path:                 fmt.Sprintf("spec.transports[%s]", transport.Name),
		Inbox:                transport.HasInbox(),
		Outbox:               string(transport.Outbox),
		FailureTransport:     string(transport.FailureTransport),
		Window:               setting(own.Window),
		MaxPending:           count(own.MaxPending),
		SyncRetry:            own.RetryStrategy != nil,
		SyncFailureTransport: transport.FailureTransport != "",
		Retry:                retryStrategy(own.RetryStrategy),
		MaxAge:               setting(own.MaxAge),
		Scanned:              canScan(transport),
		LostAcks:             defaulted(int64(common.LostAcks), redelivery.DefaultLostAcks),
		MaxDowntime:          defaulted(common.GetMaxDowntime(), redelivery.DefaultMaxDowntime),
		ReplayWindow:         setting(own.ReplayWindow),
		MaxHandlerTime:       defaulted(common.GetMaxHandlerTime(), redelivery.DefaultMaxHandlerTime),
		MaxWorkerHang:        defaulted(common.GetMaxWorkerHang(), redelivery.DefaultMaxWorkerHang),
	}
	if own.MaxHandlerTime != nil {
		declared.MaxHandlerTime = setting(own.MaxHandlerTime)
	}
	for _, known := range apiSettings {
		*known.In(&declared) = setting(known.declared(own))
	}
	return declared
}

func retryStrategy(declared *v1alpha1.RetryStrategy) redelivery.RetryStrategy {
	if declared == nil {
		return redelivery.RetryStrategy{}
	}
	return redelivery.RetryStrategy{
		Service:    declared.Service,
		MaxTotal:   setting(declared.MaxTotal),
		MaxRetries: count(declared.MaxRetries),
		Delay:      setting(declared.Delay),
		MaxDelay:   setting(declared.MaxDelay),
		Multiplier: ratio(declared.Multiplier),
		Jitter:     ratio(declared.Jitter),
	}
}

func setting(declared *v1alpha1.Duration) redelivery.Setting {
	if declared == nil {
		return redelivery.Setting{}
	}
	return redelivery.Declared(declared.Duration.Duration)
}

// defaulted converts a field that the API server fills in. A value equal to the default gets
// OriginDefault.
func defaulted[T ~int64](value, byDefault T) redelivery.Sourced[T] {
	if value == byDefault {
		return redelivery.Sourced[T]{Value: value, Origin: redelivery.OriginDefault}
	}
	return redelivery.Sourced[T]{Value: value, Origin: redelivery.OriginDeclared}
}

func count(declared *int32) redelivery.Count {
	if declared == nil {
		return redelivery.Count{}
	}
	return redelivery.DeclaredCount(int64(*declared))
}

// ratio converts a decimal number, rounding up to nine places.
func ratio(declared *intstr.IntOrString) *redelivery.Ratio {
	if declared == nil {
		return nil
	}
	decimal, _ := resource.ParseQuantity(declared.String()) // The CRD validates the syntax.
	return new(redelivery.Ratio(decimal.ScaledValue(resource.Nano)))
}

// declaredMaxAge returns how long a message stays in a failure transport: the longer of its maxAge and its
// window. It returns false if neither is declared.
func declaredMaxAge(failure *v1alpha1.Transport) (time.Duration, bool) {
	own := cmp.Or(failure.Redelivery, &v1alpha1.TransportRedelivery{})
	longest := max(setting(own.MaxAge).Value, setting(own.Window).Value)
	return longest, own.MaxAge != nil || own.Window != nil
}

// requiredRetention returns the longest window plus the margin, or nil if it is unbounded.
func requiredRetention(spec *v1alpha1.MessagingInboxSpec, requirement redelivery.Requirement) *time.Duration {
	required, bounded := requirement.WithMargin(spec.Retention.GetMarginPercent())
	if !bounded {
		return nil
	}
	return &required
}
