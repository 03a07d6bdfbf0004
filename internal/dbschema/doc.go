// Package dbschema checks the inbox table against the contract that consumers rely on, and creates
// a missing table or index.
//
// The PostgreSQL catalog is the only state. Inspect reads it, Compare derives findings and a plan,
// and Apply executes the plan. Plans are additive: a table of another package, an unsuitable column
// or duplicate records are reported but never changed.
//
// The package requires PostgreSQL 13 or newer. Apply requires a direct connection, not a pooler.
package dbschema
