package pruner

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/notices"
)

// Limits of what the report says about other transports.
const (
	maxLookedAt       = 100_000 // expired records that are left and looked at, the oldest first
	maxUncoveredNames = 5
	maxNameLength     = 190 // characters: as long as a transport's name can be declared
)

// Uncovered counts the expired records of a transport whose window is not known. They are kept.
type Uncovered struct {
	// Transport is the name in the table, cut at 190 characters.
	Transport string `json:"transport"`
	// Records that are expired.
	Records int64 `json:"records"`
	// AtLeast says that there may be more: not all expired records were looked at.
	AtLeast bool `json:"atLeast,omitempty"`
}

// countUncovered looks at the oldest expired records that are left, and returns the transports
// that have the most of them. After a run, few other records are older than the cutoff.
const countUncovered = `WITH looked AS (
		SELECT coalesce({transport}::text, '') AS name, {time} AS time, (({transport} || '') = ANY ($2::text[])) IS NOT TRUE AS uncovered
		FROM {table} WHERE {time} < $1 AND {time} > '-infinity' AND ` + notices.IsNone + ` ORDER BY {time} LIMIT %d),
	named AS (SELECT name, count(*) AS records FROM looked WHERE uncovered GROUP BY name)
	SELECT json_build_object('looked', (SELECT count(*) FROM looked), 'names', (SELECT count(*) FROM named), 'records', (SELECT coalesce(sum(records), 0) FROM named),
		'most', (SELECT coalesce(json_agg(json_build_object('transport', left(name, %d), 'records', records) ORDER BY records DESC, name), '[]')
			FROM (SELECT name, records FROM named ORDER BY records DESC, name LIMIT %d) AS most)),
		(SELECT min(time) FROM looked WHERE uncovered)`

// noteUncovered says that expired records were kept because their transport is not among
// those whose window is known.
func (r *run) noteUncovered(ctx context.Context, t table, c cutoff) error {
	if t.covered == nil {
		return nil
	}
	var found struct {
		Looked  int64       `json:"looked"`
		Names   int64       `json:"names"`
		Records int64       `json:"records"`
		Most    []Uncovered `json:"most"`
	}
	var oldest *time.Time
	err := r.session.transaction(ctx, statement{
		sql:       t.sql(fmt.Sprintf(countUncovered, maxLookedAt, maxNameLength, maxUncoveredNames)),
		arguments: []any{t.value(c.position), t.covered},
		row:       []any{&found, &oldest},
	})
	if err != nil {
		return fmt.Errorf("count the records of other transports in %s: %w", t.name, err)
	}
	if found.Records == 0 {
		return nil
	}
	more, names := "", make([]string, 0, len(found.Most)+1)
	if found.Looked == maxLookedAt {
		more = " or more"
	}
	for i := range found.Most {
		found.Most[i].AtLeast = found.Looked == maxLookedAt
		names = append(names, fmt.Sprintf("%q (%d)", found.Most[i].Transport, found.Most[i].Records))
	}
	if others := found.Names - int64(len(found.Most)); others > 0 {
		names = append(names, fmt.Sprintf("and %d other names", others))
	}
	r.report.Uncovered = found.Most
	how := "declare each with inbox: true, and one that has batch handlers also with ordinaryHandlers: true"
	r.report.note("kept %d%s expired records of transports that have no window here: %s. To have them deleted, %s", found.Records, more, strings.Join(names, ", "), how)
	instant, err := instantOf(ctx, r.session, t, *oldest)
	if remaining := r.report.OldestRemaining; err == nil && (remaining == nil || instant.Before(*remaining)) {
		r.report.OldestRemaining = &instant
	}
	return err
}
