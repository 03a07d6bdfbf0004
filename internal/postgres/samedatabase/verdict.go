package samedatabase

import "fmt"

// Reasons of a Verdict, used in the TransactionShared condition.
const (
	ReasonShared           = "Succeeded"
	ReasonReadOnly         = "ReadOnly"         // a replica, or transactions cannot write
	ReasonDatabaseMismatch = "DatabaseMismatch" // another server, another database or a copy
	ReasonAmbiguousTable   = "AmbiguousTable"   // the search_path finds a table of another schema
	ReasonTableMissing     = "TableMissing"     // the inbox's own connection finds no table
)

// Verdict says whether handlers can write inbox records in the same transaction as their own changes.
type Verdict struct {
	// Shared is true when both connections reach the same table of the same database.
	Shared bool
	// Reason is one of the Reason constants.
	Reason string
	// Message describes the finding and the next step.
	Message string
	// OutsideSearchPath is true if the connection finds the table only by its qualified name.
	OutsideSearchPath bool
}

// Evaluate derives a verdict from o. Only o.LockRefused decides whether both connections reach the
// same database. System identifiers and names only refine the message.
func Evaluate(o Observation) Verdict {
	switch {
	case o.Handler.InRecovery:
		return notShared(ReasonReadOnly,
			"the server%s is a read-only replica (in recovery), where handlers cannot record messages: "+
				"point the URL at the primary", at(o.Handler))
	case !o.LockRefused:
		return describeOther(o)
	case o.Handler.ReadOnly:
		return notShared(ReasonReadOnly,
			"default_transaction_read_only is on for this connection. Use a role that can write")
	case o.Inbox.Table == 0:
		return notShared(ReasonTableMissing, "the connection reaches the inbox's database, but the inbox table does not exist yet")
	case o.Handler.Found != 0 && o.Handler.Found != o.Inbox.Table:
		return notShared(ReasonAmbiguousTable,
			"this connection's search_path finds %s instead of the inbox table. Set spec.database.schema to its schema",
			o.Handler.FoundName)
	case o.Handler.Found == 0:
		return Verdict{Shared: true, Reason: ReasonShared, OutsideSearchPath: true,
			Message: "the inbox's schema is not in the search_path of this connection, " +
				"so the application must qualify the table name"}
	default:
		return Verdict{Shared: true, Reason: ReasonShared, Message: "the connection reaches the inbox table"}
	}
}

// describeOther returns the verdict for a handler connection that reaches a different database.
func describeOther(o Observation) Verdict {
	inbox := o.Inbox
	handler := o.Handler
	difference := "is not the inbox's database"
	serversKnown := inbox.SystemIdentifier != "" && handler.SystemIdentifier != ""
	switch {
	case serversKnown && inbox.SystemIdentifier != handler.SystemIdentifier:
		difference = "is on another server than the inbox's database"
	case serversKnown && inbox.DatabaseOID == handler.DatabaseOID:
		difference = "is a copy of the inbox's database"
	}
	return notShared(ReasonDatabaseMismatch, "database %q%s %s %q. Point this connection at the inbox's database",
		handler.Database, at(handler), difference, inbox.Database)
}

func notShared(reason, format string, arguments ...any) Verdict {
	return Verdict{Reason: reason, Message: fmt.Sprintf(format, arguments...)}
}

func at(side Side) string {
	if side.Address == "" {
		return ""
	}
	return " at " + side.Address
}
