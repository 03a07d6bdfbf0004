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

// role is the one that prunes: it may SELECT and DELETE, and row-level security holds for it.
const role = "pruner"

const rolePassword = "pruner"

// stage is the server on which the episodes play, one after the other.
type stage struct {
	server *pgtest.Server
	// met counts what the runs met: disturbances that happened, obstacles, and how runs ended.
	met map[string]int
	// snapshots says that the statements of one of the pruner's transactions see the same.
	snapshots bool
}

func newStage(ctx context.Context, server *pgtest.Server) (*stage, error) {
	return &stage{server: server, met: map[string]int{}}, server.Exec(ctx, "postgres", fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD %s", role, literal(rolePassword)))
}

func (s *stage) connect(ctx context.Context) (*pgx.Conn, error) {
	return pgx.Connect(ctx, s.server.URL("postgres"))
}

// execute runs the statements as the superuser.
func (s *stage) execute(ctx context.Context, statements ...string) error {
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

// urlFor is how the pruner connects: through the address, or directly when there is none.
func (s *stage) urlFor(address string) (string, error) {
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

func (s *stage) clock(ctx context.Context) (time.Time, error) {
	conn, err := s.connect(ctx)
	if err != nil {
		return time.Time{}, err
	}
	var now time.Time
	err = conn.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&now)
	return now, errors.Join(err, conn.Close(ctx))
}

// set makes the table with its content, for a role whose settings must not matter.
func (s *stage) set(ctx context.Context, d dice, t table, c *content) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	isolation := pick(d, "read committed", "read committed", "repeatable read", "serializable")
	s.snapshots = isolation != "read committed"
	statements := append(t.create(),
		t.sql("GRANT USAGE ON SCHEMA {schema} TO "+role), t.sql("GRANT SELECT, DELETE ON {table} TO "+role),
		fmt.Sprintf("ALTER ROLE %s SET TimeZone = %s", role, literal(pick(d, "UTC", "Asia/Tokyo", "America/Los_Angeles"))),
		fmt.Sprintf("ALTER ROLE %s SET DateStyle = %s", role, literal(pick(d, "ISO, MDY", "German", "SQL, DMY"))),
		fmt.Sprintf("ALTER ROLE %s SET default_transaction_isolation = %s", role, literal(isolation)))
	if t.garbage > 0 {
		// Their places are free, so that old records lie among new ones.
		statements = append(statements,
			t.sql(fmt.Sprintf("INSERT INTO {table} ({transport}, {id}, {time}) SELECT 'orders', md5(n::text)::%s, now() FROM generate_series(1, %d) n", t.id, t.garbage)),
			t.sql("DELETE FROM {table}"), t.sql("VACUUM {table}"))
	}
	for _, statement := range statements {
		if _, err = conn.Exec(ctx, statement); err != nil {
			return errors.Join(fmt.Errorf("%s: %w", statement, err), conn.Close(ctx))
		}
	}
	_, err = conn.Exec(ctx, t.sql(fmt.Sprintf(`INSERT INTO {table} ({transport}, {id}, {time})
		SELECT transport, id::%s, at::%s FROM unnest($1::text[], $2::text[], $3::text[]) AS made (transport, id, at) ON CONFLICT DO NOTHING`, t.id, t.time)), c.transports, c.ids, c.times)
	if err == nil && d.chance(50) {
		_, err = conn.Exec(ctx, t.sql("ANALYZE {table}"))
	}
	return errors.Join(err, conn.Close(ctx))
}

func (s *stage) clear(ctx context.Context, t table) error {
	return s.execute(ctx, t.sql("DROP SCHEMA {schema} CASCADE"))
}

// build makes an obstacle, or undoes it.
func (s *stage) build(ctx context.Context, t table, statements []string) error {
	types := strings.NewReplacer("{transportType}", t.transport, "{idType}", t.id)
	var named []string
	for _, statement := range statements {
		named = append(named, t.sql(types.Replace(statement)))
	}
	return s.execute(ctx, named...)
}
