//go:build integration

package pruner

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/must"
)

// witness sees the statements that a run sends. It calls seen before each is sent.
type witness struct {
	prepared map[string]string // by name
	seen     func(sql string, arguments []any)
}

// watched opens a connection that the witness sees.
func (i *inbox) watched(seen func(sql string, arguments []any)) *pgx.Conn {
	i.t.Helper()
	config := i.connect(i.url).Config()
	config.Tracer = &witness{prepared: map[string]string{}, seen: seen}
	conn := must.Get(pgx.ConnectConfig(i.t.Context(), config)).Or(i.t)
	i.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func deletes(sql string) bool { return strings.HasPrefix(sql, "DELETE") }

func (w *witness) TraceBatchStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	for _, query := range data.Batch.QueuedQueries {
		w.seen(w.prepared[query.SQL], query.Arguments)
	}
	return ctx
}

func (w *witness) TracePrepareStart(ctx context.Context, _ *pgx.Conn, data pgx.TracePrepareStartData) context.Context {
	w.prepared[data.Name] = data.SQL
	return ctx
}

func (*witness) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (*witness) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

func (*witness) TracePrepareEnd(context.Context, *pgx.Conn, pgx.TracePrepareEndData) {}

func (*witness) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (*witness) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}
