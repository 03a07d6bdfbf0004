package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/process"
)

// errPortTaken means that another process bound the chosen port first.
var errPortTaken = errors.New("the port is taken")

// launch starts the postmaster and waits until it accepts connections. On the first start it picks
// a free port, and retries if another process binds that port first.
func (s *Server) launch(ctx context.Context) error {
	for {
		pick := s.port == 0
		if pick {
			ports, err := process.FreePorts(ctx, s.Host(), 1)
			if err != nil {
				return err
			}
			s.port = ports[0]
		}
		err := s.launchOnce(ctx)
		if !pick || !errors.Is(err, errPortTaken) {
			return err
		}
		s.port = 0
	}
}

func (s *Server) launchOnce(ctx context.Context) error {
	settings, err := s.settings()
	if err != nil {
		return err
	}
	arguments := []string{"-D", s.data, "-p", strconv.Itoa(s.port)}
	for name, value := range settings {
		arguments = append(arguments, "-c", name+"="+value)
	}
	// The server must outlive ctx.
	command := s.command(context.WithoutCancel(ctx), "postgres", arguments...)
	if s.process, err = process.Start(command, "postgres"); err != nil {
		return err
	}
	err = s.process.AwaitReady(ctx, func(ctx context.Context) error {
		connection, connectErr := pgx.Connect(ctx, s.URL("postgres"))
		if connectErr != nil {
			return connectErr
		}
		_, scanErr := fmt.Sscanf(connection.PgConn().ParameterStatus("server_version"), "%d", &s.version)
		return errors.Join(scanErr, connection.Close(ctx))
	})
	if err != nil && strings.Contains(s.process.Output(), "Address already in use") {
		return fmt.Errorf("postgres on port %d: %w", s.port, errPortTaken)
	}
	return err
}

// ShutDown stops the server and keeps its files. It tries a fast shutdown, then an immediate one.
func (s *Server) ShutDown() error { return s.process.Stop(syscall.SIGINT, syscall.SIGQUIT) }

// Pause freezes the postmaster and its children to simulate a hung server. Connections stay open
// and the kernel accepts new ones, but the server does not respond.
func (s *Server) Pause() error { return s.signalAll(syscall.SIGSTOP) }

// Resume undoes Pause.
func (s *Server) Resume() error { return s.signalAll(syscall.SIGCONT) }

func (s *Server) signalAll(signal syscall.Signal) error {
	postmaster := s.process.PID()
	if err := signalProcess(postmaster, signal); err != nil {
		return err
	}
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", postmaster, postmaster))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	for _, field := range strings.Fields(string(children)) {
		child, err := strconv.Atoi(field)
		if err != nil {
			return err
		}
		if err := signalProcess(child, signal); err != nil {
			return err
		}
	}
	return nil
}

// signalProcess sends a signal to a process. It ignores a process that has already exited.
func signalProcess(pid int, signal syscall.Signal) error {
	if err := syscall.Kill(pid, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
}
