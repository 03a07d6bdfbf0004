//go:build integration

package pruner

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/must"
)

// tracer calls seen before each batched statement is sent.
type tracer struct {
	prepared map[string]string // by name
	seen     func(sql string, arguments []any)
}

// traced opens a connection with a tracer.
func (i *inbox) traced(seen func(sql string, arguments []any)) *pgx.Conn {
	i.t.Helper()
	config := i.connect(i.url).Config()
	config.Tracer = &tracer{prepared: map[string]string{}, seen: seen}
	conn := must.Get(pgx.ConnectConfig(i.t.Context(), config)).Or(i.t)
	i.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func deletes(sql string) bool { return strings.HasPrefix(sql, "DELETE") }

func (w *tracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	for _, query := range data.Batch.QueuedQueries {
		w.seen(w.prepared[query.SQL], query.Arguments)
	}
	return ctx
}

func (w *tracer) TracePrepareStart(ctx context.Context, _ *pgx.Conn, data pgx.TracePrepareStartData) context.Context {
	w.prepared[data.Name] = data.SQL
	return ctx
}

func (*tracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (*tracer) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

func (*tracer) TracePrepareEnd(context.Context, *pgx.Conn, pgx.TracePrepareEndData) {}

func (*tracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (*tracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}
