package prunermodel

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

// role is the pruning role. It has SELECT and DELETE, and is subject to row-level security.
const role = "pruner"

const rolePassword = "pruner"

// harness runs episodes on one server, one at a time.
type harness struct {
	server *pgtest.Server
	// coverage counts the faults, obstacles and results that occurred.
	coverage map[string]int
	// snapshots is true if the pruner's isolation level is above READ COMMITTED.
	snapshots bool
}

func newHarness(ctx context.Context, server *pgtest.Server) (*harness, error) {
	return &harness{server: server, coverage: map[string]int{}},
		server.Exec(ctx, "postgres", fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD %s", role, literal(rolePassword)))
}

func (s *harness) connect(ctx context.Context) (*pgx.Conn, error) {
	return pgx.Connect(ctx, s.server.URL("postgres"))
}

// execute runs the statements as the superuser.
func (s *harness) execute(ctx context.Context, statements ...string) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	for _, statement := range statements {
		if _, err = conn.Exec(ctx, statement); err != nil {
			err = fmt.Errorf("%s: %w", statement, err)
			break
		}
	}
	return errors.Join(err, conn.Close(ctx))
}

// urlFor returns the pruner's URL through a proxy address, or the direct URL if address is empty.
func (s *harness) urlFor(address string) (string, error) {
	direct := s.server.URLFor(role, rolePassword, "postgres")
	if address == "" {
		return direct, nil
	}
	u, err := url.Parse(direct)
	if err != nil {
		return "", err
	}
	u.Host = address
	return u.String(), nil
}

func (s *harness) clock(ctx context.Context) (time.Time, error) {
	conn, err := s.connect(ctx)
	if err != nil {
		return time.Time{}, err
	}
	var now time.Time
	err = conn.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&now)
	return now, errors.Join(err, conn.Close(ctx))
}

// set creates and fills the table, and gives the role random settings that must not affect pruning.
func (s *harness) set(ctx context.Context, d random, t table, c *content) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	isolation := pick(d, "read committed", "read committed", "repeatable read", "serializable")
	s.snapshots = isolation != "read committed"
	statements := append(t.create(),
		t.sql("GRANT USAGE ON SCHEMA {schema} TO "+role), t.sql("GRANT SELECT, INSERT, UPDATE, DELETE ON {table} TO "+role),
		fmt.Sprintf("ALTER ROLE %s SET TimeZone = %s", role, literal(pick(d, "UTC", "Asia/Tokyo", "America/Los_Angeles"))),
		fmt.Sprintf("ALTER ROLE %s SET DateStyle = %s", role, literal(pick(d, "ISO, MDY", "German", "SQL, DMY"))),
		fmt.Sprintf("ALTER ROLE %s SET default_transaction_isolation = %s", role, literal(isolation)))
	if t.garbage > 0 {
		// Leave free space, so that the physical order differs from the insertion order.
		statements = append(statements,
			t.sql(fmt.Sprintf(`INSERT INTO {table} ("consumer", "message_id", "handled_at") SELECT 'orders', md5(n::text)::%s, now() `+
				"FROM generate_series(1, %d) n", t.id, t.garbage)),
			t.sql("DELETE FROM {table}"), t.sql("VACUUM {table}"))
	}
	for _, statement := range statements {
		if _, err = conn.Exec(ctx, statement); err != nil {
			return errors.Join(fmt.Errorf("%s: %w", statement, err), conn.Close(ctx))
		}
	}
	_, err = conn.Exec(ctx, t.sql(fmt.Sprintf(`INSERT INTO {table} ("consumer", "message_id", "handled_at")
		SELECT transport, id::%s, at::%s FROM unnest($1::text[], $2::text[], $3::text[]) AS made (transport, id, at)
			ON CONFLICT DO NOTHING`, t.id, t.time)), c.transports, c.ids, c.times)
	if err == nil && d.chance(50) {
		_, err = conn.Exec(ctx, t.sql("ANALYZE {table}"))
	}
	return errors.Join(err, conn.Close(ctx))
}

func (s *harness) clear(ctx context.Context, t table) error {
	return s.execute(ctx, t.sql("DROP SCHEMA {schema} CASCADE"))
}

// build executes the statements that create or remove an obstacle.
func (s *harness) build(ctx context.Context, t table, statements []string) error {
	types := strings.NewReplacer("{transportType}", t.transport, "{idType}", t.id)
	var named []string
	for _, statement := range statements {
		named = append(named, t.sql(types.Replace(statement)))
	}
	return s.execute(ctx, named...)
}

// snapshot reads the whole table and the database's clock.
func snapshot(ctx context.Context, conn *pgx.Conn, t table) (records, time.Time, error) {
	rows, err := conn.Query(ctx,
		t.sql(`SELECT coalesce("consumer"::text, ''), "consumer" IS NULL, coalesce("message_id"::text, ''), "message_id" IS NULL,
		"handled_at" IS NULL, "handled_at" IS NOT DISTINCT FROM '-infinity', "handled_at" IS NOT DISTINCT FROM 'infinity',
		CASE WHEN isfinite("handled_at") THEN (extract(epoch FROM "handled_at") * 1000000)::bigint ELSE 0 END FROM {table}`))
	if err != nil {
		return nil, time.Time{}, err
	}
	defer rows.Close()
	all := records{}
	for rows.Next() {
		var k key
		var m timestamp
		var microseconds int64
		if err = rows.Scan(&k.transport, &k.noTransport, &k.id, &k.noID, &m.null, &m.before, &m.after, &microseconds); err != nil {
			return nil, time.Time{}, err
		}
		m.at = time.UnixMicro(microseconds).UTC()
		all[k] = m
	}
	err = rows.Err()
	if err != nil {
		return nil, time.Time{}, err
	}
	var now time.Time
	err = conn.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now)
	return all, now, err
}

// awaitEnd waits until the pruner has no session, and so no open transaction.
func awaitEnd(ctx context.Context, conn *pgx.Conn) error {
	const own = `application_name = $1 AND pid <> pg_backend_pid()`
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		var open int
		if err := conn.QueryRow(ctx, `SELECT count(*) FROM pg_stat_activity WHERE `+own,
			applicationName).Scan(&open); err != nil || open == 0 {
			return err
		}
		if time.Now().After(deadline) {
			return errors.New("the pruner's session does not end")
		}
	}
}
