package v1alpha1

// RequestAnnotation asks the operator for an immediate run. Its value is a kind of run, "@" and any
// unique text, such as prune@2026-01-02T15:04:05Z. The operator handles each new value once, and
// reports the outcome in status.lastRequest.
const RequestAnnotation = "messaginginbox.dev/requested-run"

// The kinds of run in RequestAnnotation.
const (
	RequestPrune  = "prune"
	RequestDryRun = "dry-run"
)

// RequestStatus describes a run that was requested with the annotation
// messaginginbox.dev/requested-run.
type RequestStatus struct {
	// id is the value of the annotation.
	ID string `json:"id"`
	// job is the name of the run's Job. It is omitted if the request was refused.
	// +optional
	Job string `json:"job,omitempty"`
	// result is Refused, Stopped, or the result of the pruning run. It is omitted while the Job is active.
	// +optional
	Result string `json:"result,omitempty"`
	// message describes the result.
	// +optional
	Message string `json:"message,omitempty"`
}
