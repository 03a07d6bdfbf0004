package dbschema

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// StepKind identifies the type of a step.
type StepKind string

// Kinds of step. All of them add something except DropInvalidIndex. It removes the invalid index
// that an interrupted build left, which no query can use.
const (
	CreateTable          StepKind = "CreateTable"
	SetOwner             StepKind = "SetOwner"
	CreateUniqueIndex    StepKind = "CreateUniqueIndex"
	CreateTimestampIndex StepKind = "CreateTimestampIndex"
	DropInvalidIndex     StepKind = "DropInvalidIndex"
)

// Step is one statement of a plan.
type Step struct {
	// Kind of the step.
	Kind StepKind
	// Description explains the step to users, as a phrase without a final period.
	Description string
	// SQL is the statement.
	SQL string
	// Concurrent steps do not block readers and writers, and run outside a transaction. The
	// other steps of a plan run together in one transaction.
	Concurrent bool

	index string // the index that a concurrent step works on
}

// Plan lists the remaining steps in order. The zero value is an empty plan.
type Plan struct {
	Steps []Step
}

// Empty reports whether nothing is left to do.
func (p Plan) Empty() bool {
	return len(p.Steps) == 0
}

// Digest identifies the plan by "sha256:" and the hash of its statements. It excludes
// DropInvalidIndex, so that an approval also covers retrying an interrupted build.
func (p Plan) Digest() string {
	hash := sha256.New()
	for _, step := range p.Steps {
		if step.Kind != DropInvalidIndex {
			hash.Write([]byte(step.SQL + ";\n"))
		}
	}
	return "sha256:" + hex.EncodeToString(hash.Sum(nil))
}

// createTableSQL creates Symfony's inbox table. Pruning constantly leaves dead rows, so autovacuum is
// set to start when only 2 % of the rows have changed. Doctrine's schema comparison ignores storage
// parameters, so the application's migrations see no difference.
const createTableSQL = `CREATE TABLE {table} ("consumer" varchar(190) NOT NULL, "message_id" varchar(190) NOT NULL, ` +
	`"handled_at" timestamp(0) without time zone NOT NULL, PRIMARY KEY ("consumer", "message_id")) ` +
	`WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_analyze_scale_factor = 0.02)`

const (
	createTimestampIndexSQL = `CREATE INDEX {timestamp_index} ON {table} ("consumer", "handled_at")`
	setOwnerSQL             = `ALTER TABLE {table} OWNER TO {owner}`
	addTimestampIndexSQL    = `CREATE INDEX CONCURRENTLY {timestamp_index} ON {table} ("consumer", "handled_at")`
	addUniqueIndexSQL       = `CREATE UNIQUE INDEX CONCURRENTLY {unique_index} ON {table} ("consumer", "message_id")`
)

// planTable returns the steps that create the table.
func planTable(c Contract) []Step {
	steps := []Step{
		{Kind: CreateTable, Description: "create table " + c.QualifiedTable(), SQL: c.sql(createTableSQL)},
		{Kind: CreateTimestampIndex, Description: "create its index for pruning", SQL: c.sql(createTimestampIndexSQL)},
	}
	if c.Owner != "" {
		steps = append(steps, Step{Kind: SetOwner, Description: "assign it to role " + quote(c.Owner), SQL: c.sql(setOwnerSQL)})
	}
	return steps
}

// planIndex returns the steps that add an index to an existing table. It first drops the invalid
// index that an interrupted build left under the same name.
func planIndex(c Contract, o Observed, kind StepKind, name, sql string) []Step {
	build := Step{
		Kind: kind, SQL: c.sql(sql), Concurrent: true, index: name,
		Description: fmt.Sprintf("create index %s without blocking reads or writes", quote(name)),
	}
	if _, found := o.findIndex(func(index Index) bool { return index.Name == name && !index.Valid && !index.BeingBuilt }); found {
		return []Step{dropInvalidIndex(c, name), build}
	}
	return []Step{build}
}

func dropInvalidIndex(c Contract, name string) Step {
	return Step{
		Kind: DropInvalidIndex, Concurrent: true, index: name,
		Description: fmt.Sprintf("drop index %s, which is invalid after an interrupted build", quote(name)),
		SQL:         fmt.Sprintf("DROP INDEX CONCURRENTLY %s.%s", quote(c.Schema), quote(name)),
	}
}
