package tablestats

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/postgres"
)

//go:embed counters.sql
var countersSQL string

// ReadCounters reads the table's statistics. It reads no records and needs only CONNECT. It blocks
// while another session holds an exclusive lock on the table.
func ReadCounters(
	ctx context.Context, q postgres.Querier, contract dbschema.Contract, observed dbschema.Observed,
) (lossdetect.Counters, error) {
	var encoded []byte
	if err := q.QueryRow(ctx, countersSQL, observed.OID).Scan(&encoded); err != nil {
		return lossdetect.Counters{}, fmt.Errorf("reading the statistics of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	var counters lossdetect.Counters
	if err := json.Unmarshal(encoded, &counters); err != nil {
		return lossdetect.Counters{}, fmt.Errorf("reading the statistics of %s.%s: %w", contract.Schema, contract.Table, err)
	}
	return counters, nil
}
