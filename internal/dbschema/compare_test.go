package dbschema

import (
	"testing"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/test/support/must"
)

func key() Index {
	return Index{Name: "inbox_pkey", Method: "btree", Columns: []string{"consumer", "message_id"}, Unique: true,
		Valid: true, Ready: true, Immediate: true}
}

func timestampIndex() Index {
	return Index{Name: "idx_7e11f339705b37276f4b26c", Method: "btree", Columns: []string{"consumer", "handled_at"},
		Valid: true, Ready: true, Immediate: true}
}

// complete returns a table without findings.
func complete() Observed {
	return Observed{
		SchemaExists: true, Exists: true, OID: 1, Kind: KindTable, Persistence: Permanent,
		Columns: []Column{
			{Name: "consumer", Type: "character varying(190)", TypeOID: pgtype.VarcharOID, MaxLength: 190},
			{Name: "message_id", Type: "character varying(190)", TypeOID: pgtype.VarcharOID, MaxLength: 190},
			{Name: "handled_at", Type: "timestamp(0) without time zone", TypeOID: pgtype.TimestampOID},
		},
		Indexes: []Index{key(), timestampIndex()},
	}
}

func withoutIndexes(o *Observed) {
	o.Indexes, o.Duplicates = nil, &DuplicateCount{}
}

func TestCompare_ReportsFindingsAndSteps(t *testing.T) {
	invalid := func(index Index) Index {
		index.Valid = false
		return index
	}
	building := func(index Index) Index {
		index.Valid, index.BeingBuilt = false, true
		return index
	}
	uniqueIndex := key()
	uniqueIndex.Name = contract().UniqueIndexName()
	for _, test := range []struct {
		name    string
		change  func(*Observed)
		met     bool
		reasons []string
		steps   []StepKind
	}{
		{name: "complete", change: func(*Observed) {}, met: true},
		{name: "id before transport", change: func(o *Observed) {
			o.Indexes[0].Columns = []string{"message_id", "consumer"}
		}, reasons: []string{ReasonUniqueKeyMissing}},
		{name: "uuid id", change: func(o *Observed) { o.Columns[1] = Column{Name: "message_id", TypeOID: pgtype.UUIDOID} },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "uuid transport",
			change:  func(o *Observed) { o.Columns[0] = Column{Name: "consumer", TypeOID: pgtype.UUIDOID} },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "text id", change: func(o *Observed) { o.Columns[1].TypeOID, o.Columns[1].MaxLength = pgtype.TextOID, 0 }, met: true},
		{name: "id shorter than Symfony's", change: func(o *Observed) { o.Columns[1].MaxLength = 189 },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "char(190) id", change: func(o *Observed) { o.Columns[1].TypeOID = pgtype.BPCharOID },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "integer id",
			change:  func(o *Observed) { o.Columns[1] = Column{Name: "message_id", TypeOID: pgtype.Int8OID} },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "integer time", change: func(o *Observed) { o.Columns[2].TypeOID = pgtype.Int8OID },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "date", change: func(o *Observed) { o.Columns[2].TypeOID = pgtype.DateOID }, reasons: []string{ReasonColumnTypeMismatch}},
		{name: "time with zone", change: func(o *Observed) { o.Columns[2].TypeOID = pgtype.TimestamptzOID },
			reasons: []string{ReasonColumnTypeMismatch}},
		{name: "no schema", change: func(o *Observed) { *o = Observed{} }, reasons: []string{ReasonSchemaNotFound}},
		{name: "no table", change: func(o *Observed) { *o = Observed{SchemaExists: true} },
			reasons: []string{ReasonTableMissing}, steps: []StepKind{CreateTable, CreateTimestampIndex}},
		{name: "temporary", change: func(o *Observed) { o.Persistence = Temporary }, reasons: []string{ReasonUnloggedTable}},
		{name: "a blocked table is not touched",
			change:  func(o *Observed) { o.Persistence = Unlogged; withoutIndexes(o) },
			reasons: []string{ReasonUnloggedTable, ReasonUniqueKeyMissing, ReasonTimestampIndexMissing}},
		{name: "no index", change: withoutIndexes,
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing},
			steps:   []StepKind{CreateUniqueIndex, CreateTimestampIndex}},
		{name: "no index, duplicates",
			change:  func(o *Observed) { o.Indexes, o.Duplicates = nil, &DuplicateCount{Groups: 1, Rows: 2} },
			reasons: []string{ReasonDuplicateRecords, ReasonTimestampIndexMissing}},
		{name: "no index, duplicates unknown", change: func(o *Observed) { o.Indexes = nil },
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing}},
		{name: "no index, too many records",
			change:  func(o *Observed) { o.Indexes, o.Duplicates = nil, &DuplicateCount{TimedOut: true} },
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing}},
		{name: "partitioned without index", change: func(o *Observed) { withoutIndexes(o); o.Kind = KindPartitioned },
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing}},
		{name: "partitioned and complete", change: func(o *Observed) { o.Kind = KindPartitioned }, met: true},
		{name: "key with a third column", change: func(o *Observed) {
			withoutIndexes(o)
			o.Indexes = []Index{key(), timestampIndex()}
			o.Indexes[0].Columns = []string{"consumer", "message_id", "handled_at"}
		}, reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}},
		{name: "key not ready",
			change:  func(o *Observed) { o.Indexes[0].Ready = false; o.Duplicates = &DuplicateCount{} },
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}},
		{name: "key not immediate",
			change:  func(o *Observed) { o.Indexes[0].Immediate = false; o.Duplicates = &DuplicateCount{} },
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}},
		{name: "not a unique index",
			change:  func(o *Observed) { o.Indexes[0].Unique = false; o.Duplicates = &DuplicateCount{} },
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}},
		{name: "key on an expression",
			change:  func(o *Observed) { o.Indexes[0].Columns[1] = ""; o.Duplicates = &DuplicateCount{} },
			reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}},
		{name: "leftover of the key", change: func(o *Observed) {
			o.Indexes, o.Duplicates = []Index{invalid(uniqueIndex), timestampIndex()}, &DuplicateCount{}
		}, reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{DropInvalidIndex, CreateUniqueIndex}},
		{name: "invalid key of another name", change: func(o *Observed) {
			o.Indexes, o.Duplicates = []Index{invalid(key()), timestampIndex()}, &DuplicateCount{}
		}, reasons: []string{ReasonUniqueKeyMissing}, steps: []StepKind{CreateUniqueIndex}},
		{name: "key being built under another name", change: func(o *Observed) { o.Indexes = []Index{building(key())} },
			reasons: []string{ReasonUniqueKeyMissing, ReasonTimestampIndexMissing}},
		{name: "a second unique index on the id alone", change: func(o *Observed) {
			o.Indexes = append(o.Indexes, Index{Name: "id", Columns: []string{"message_id"}, Unique: true, Valid: true})
		}, reasons: []string{ReasonUniqueKeyTooNarrow}},
		{name: "one record per transport and second", change: func(o *Observed) {
			o.Indexes = append(o.Indexes, Index{Name: "id", Columns: []string{"consumer", "handled_at"}, Unique: true, Valid: true})
		}, reasons: []string{ReasonUniqueKeyTooNarrow}},
		{name: "a unique index on a column of the application", change: func(o *Observed) {
			o.Indexes = append(o.Indexes, Index{Name: "id", Columns: []string{"id"}, Unique: true, Valid: true})
		}, met: true},
		{name: "no timestamp index", change: func(o *Observed) { o.Indexes = o.Indexes[:1] },
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "index on the time alone", change: func(o *Observed) { o.Indexes[1].Columns = []string{"handled_at"} },
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "index with the newest first", change: func(o *Observed) { o.Indexes[1].Opposed = true },
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "hash index on the time", change: func(o *Observed) {
			o.Indexes[1].Name, o.Indexes[1].Method = "x",
				"hash"
		}, met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{CreateTimestampIndex}},
		{name: "leftover of the timestamp index", change: func(o *Observed) { o.Indexes[1] = invalid(timestampIndex()) },
			met: true, reasons: []string{ReasonTimestampIndexMissing}, steps: []StepKind{DropInvalidIndex, CreateTimestampIndex}},
		{name: "invalid indexes beside valid ones", change: func(o *Observed) {
			o.Indexes = append(o.Indexes, invalid(key()), invalid(timestampIndex()),
				Index{Name: "mine_ccnew", Columns: []string{"transport"}})
		}, met: true},
		{name: "an index that some partitions lack", change: func(o *Observed) {
			o.Kind, o.Indexes = KindPartitioned, append(o.Indexes, Index{Name: "only", Columns: []string{"transport"}})
		}, met: true},
		{name: "timestamp index being built", change: func(o *Observed) { o.Indexes[1] = building(timestampIndex()) },
			met: true, reasons: []string{ReasonTimestampIndexMissing}},
		{name: "blocking findings come first", change: func(o *Observed) {
			o.Triggers, o.ReferencedBy = []string{"t"}, []string{"f of x"}
			o.Columns[2].Nullable = true
		},
			reasons: []string{ReasonReferencedTable, ReasonColumnNullable, ReasonTriggersOrRules}},
	} {
		t.Run(test.name, func(t *testing.T) {
			o := complete()
			test.change(&o)
			verdict := Compare(contract(), o)
			var reasons []string
			for _, finding := range verdict.Findings {
				reasons = append(reasons, finding.Reason)
			}
			must.EqualList(t, reasons, test.reasons, "reasons")
			var steps []StepKind
			for _, step := range verdict.Plan.Steps {
				steps = append(steps, step.Kind)
			}
			must.EqualList(t, steps, test.steps, "steps")
			must.Equal(t, verdict.Met(), test.met, "met")
		})
	}
}

func TestCompare_BRINDoesNotServePruning(t *testing.T) {
	o := complete()
	o.Indexes[1].Name, o.Indexes[1].Method = "x", "brin"
	if steps := Compare(contract(), o).Plan.Steps; len(steps) != 1 || steps[0].Kind != CreateTimestampIndex {
		t.Errorf("steps = %+v, want a new index", steps)
	}
}

func TestCompare_PlansNewTable(t *testing.T) {
	plan := Compare(contract(), Observed{SchemaExists: true}).Plan
	want := []string{
		`CREATE TABLE "app"."inbox" ("consumer" varchar(190) NOT NULL, "message_id" varchar(190) NOT NULL, ` +
			`"handled_at" timestamp(0) without time zone NOT NULL, PRIMARY KEY ("consumer", "message_id")) ` +
			`WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_analyze_scale_factor = 0.02)`,
		`CREATE INDEX "idx_7e11f339705b37276f4b26c" ON "app"."inbox" ("consumer", "handled_at")`,
	}
	for i, step := range plan.Steps {
		if step.SQL != want[i] || step.Concurrent {
			t.Errorf("step %d is %s, concurrent %t", i, step.SQL, step.Concurrent)
		}
	}
}

func TestCompare_BuildsIndexesConcurrentlyOnExistingTable(t *testing.T) {
	o := complete()
	withoutIndexes(&o)
	plan := Compare(contract(), o).Plan
	want := []string{
		`CREATE UNIQUE INDEX CONCURRENTLY "uniq_7e11f339705b3727537a1329" ON "app"."inbox" ("consumer", "message_id")`,
		`CREATE INDEX CONCURRENTLY "idx_7e11f339705b37276f4b26c" ON "app"."inbox" ("consumer", "handled_at")`,
	}
	for i, step := range plan.Steps {
		if step.SQL != want[i] || !step.Concurrent {
			t.Errorf("step %d is %s, concurrent %t", i, step.SQL, step.Concurrent)
		}
	}
}

func TestDigest_IdentifiesPlan(t *testing.T) {
	o := Observed{SchemaExists: true}
	created := Compare(contract(), o).Plan.Digest()
	must.Equal(t, created, "sha256:0e2b13e48c5b51117cda3dca1922fa158fd716eb0710557895a555fd6b6137e2",
		"digest (a change invalidates existing approvals)")
	renamed := contract()
	renamed.Owner = "other"
	if Compare(renamed, o).Plan.Digest() == created {
		t.Error("another plan has the same digest")
	}
	first, again := complete(), complete()
	first.Indexes = first.Indexes[:1]
	again.Indexes[1].Valid = false
	must.Equal(t, Compare(contract(), first).Plan.Digest(), Compare(contract(), again).Plan.Digest(), "digest of a retried build")
}

func TestVerdict_AwaitsUniqueKeyOnlyIfBuildEndsEveryViolation(t *testing.T) {
	table := complete()
	must.Equal(t, Compare(contract(), table).AwaitsUniqueKey(), false, "valid key")
	table.Indexes[0].Valid = false
	must.Equal(t, Compare(contract(), table).AwaitsUniqueKey(), false, "interrupted build")
	table.Indexes[0].BeingBuilt = true
	must.Equal(t, Compare(contract(), table).AwaitsUniqueKey(), true, "running build")
	table.ReferencedBy = []string{"orders_message_fkey"}
	must.Equal(t, Compare(contract(), table).AwaitsUniqueKey(), false, "running build and a foreign key")
}

func TestCompare_NamesDatabaseOfMissingTable(t *testing.T) {
	verdict := compareMissingTable(Contract{Schema: "app", Table: "inbox"}, Observed{SchemaExists: true, Database: "shop"})
	must.Contain(t, verdict.Findings[0].Message, `does not exist in database "shop".`)
}
