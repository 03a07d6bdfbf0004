//go:build integration && extended

package postgres_test

import (
	"context"
	"io"
	"net"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/hostile"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// rdsProxy stands in for RDS Proxy. It refuses a login that sets statement_timeout with the given SQLSTATE,
// and forwards any other to the server. After an I/O error, the client reports the closed connection.
func rdsProxy(address, code string) hostile.Behavior {
	return func(ctx context.Context, client net.Conn) {
		backend := pgproto3.NewBackend(client, client)
		received, _ := backend.ReceiveStartupMessage()
		startup, isLogin := received.(*pgproto3.StartupMessage)
		if !isLogin {
			return
		}
		if startup.Parameters["statement_timeout"] != "" {
			backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: code,
				Message: "Feature not supported: RDS Proxy currently doesn't support the option statement_timeout."})
			_ = backend.Flush()
			return
		}
		server, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return
		}
		frontend := pgproto3.NewFrontend(server, server)
		frontend.Send(startup)
		_ = frontend.Flush()
		go func() {
			_, _ = io.Copy(server, client)
			_ = server.Close()
		}()
		_, _ = io.Copy(client, server)
	}
}

func TestConnect_OmitsLimitsThatRDSProxyRefuses(t *testing.T) {
	t.Parallel()
	direct := pgtest.Shared(t).NewDatabase(t)
	for _, code := range []string{"0A000", "08P01", "XX000"} {
		t.Run(code, func(t *testing.T) {
			target := must.Get(url.Parse(direct)).Or(t)
			target.Host = hostile.Run(t, map[string]hostile.Behavior{"proxy": rdsProxy(target.Host, code)})["proxy"]
			target.RawQuery = "sslmode=disable"
			config := connect.Config(t, target.String())

			conn := connect.Limited(t, config, postgres.Limits{})
			must.Equal(t, currentSetting(t, conn, "statement_timeout"), "0", "connection")
			pool := mustOpen(t, config, postgres.Limits{})
			must.Equal(t, currentSetting(t, pool, "statement_timeout"), "0", "pool")
		})
	}
}
