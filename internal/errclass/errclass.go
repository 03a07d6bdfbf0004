// Package errclass classifies errors by who must act on them: nobody, the user or the administrator.
package errclass

// Failure reasons. They duplicate the API's condition reasons, which this package must not import.
const (
	ReasonInvalidURL           = "InvalidURL"
	ReasonUnsupportedDatabase  = "UnsupportedDatabase"
	ReasonUnreachable          = "Unreachable"
	ReasonTLSFailed            = "TLSFailed"
	ReasonAuthenticationFailed = "AuthenticationFailed"
	ReasonDatabaseNotFound     = "DatabaseNotFound"
	ReasonReadOnly             = "ReadOnly"
	ReasonTooManyConnections   = "TooManyConnections"
	ReasonStatementTimeout     = "StatementTimeout"
	ReasonLockTimeout          = "LockTimeout"
	ReasonPermissionDenied     = "PermissionDenied"
	ReasonRowLevelSecurity     = "RowLevelSecurity"
	ReasonSchemaMismatch       = "SchemaMismatch"
	ReasonAmbiguousTable       = "AmbiguousTable"
	ReasonUnexpectedError      = "UnexpectedError"
	ReasonProtocolViolation    = "ProtocolViolation"
	ReasonAddressNotAllowed    = "AddressNotAllowed"
	ReasonUnsafeSearchPath     = "UnsafeSearchPath"
)

// Class says who must act on a failure.
type Class int

const (
	// Transient failures resolve on their own: retry with backoff.
	Transient Class = iota
	// WaitingOnUser failures need a changed Secret, a GRANT or another target: retry slowly.
	WaitingOnUser
	// Terminal failures need another server or another version of the operator: report the
	// resource as stalled, and retry slowly.
	Terminal
)

// String is the name of the class.
func (c Class) String() string {
	return [...]string{"Transient", "WaitingOnUser", "Terminal"}[c]
}

// Failure is a classified error of a database, a Secret or a Job.
type Failure struct {
	Class   Class
	Reason  string // one of the Reason constants
	Message string // what failed, on which target (without the password), and what to do next
}

func (f *Failure) Error() string { return f.Message }
