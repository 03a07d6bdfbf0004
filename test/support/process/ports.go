package process

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
)

// Server ports are above the default ports of brokers and Kubernetes, and below the ephemeral
// range. An outgoing connection could take an ephemeral port before the server binds it.
const (
	firstPort = 16000
	lastPort  = 29999
)

// reserved is the set of ports that this process has tried to reserve.
var reserved sync.Map

var reservations = sync.OnceValues(func() (*os.File, error) { return openLockFile("ports") })

// reserve claims a port among all test processes and reports whether it succeeded. It locks the
// port's byte in a shared file. The kernel releases the lock when the process exits.
func reserve(port int) (bool, error) {
	if _, ours := reserved.LoadOrStore(port, true); ours {
		return false, nil
	}
	file, err := reservations()
	if err != nil {
		return false, err
	}
	err = syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK, Start: int64(port), Len: 1})
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return false, nil
	}
	return err == nil, err
}

// FreePorts returns count distinct free TCP ports on host. They stay reserved until this process
// exits, so other tests cannot pick them.
func FreePorts(ctx context.Context, host string, count int) ([]int, error) {
	ports := make([]int, 0, count)
	var listeners []net.Listener // kept open so that the ports are distinct
	defer func() {
		for _, listener := range listeners {
			_ = listener.Close()
		}
	}()
	for tries := 0; len(ports) < count; tries++ {
		port := firstPort + rand.IntN(lastPort-firstPort+1)
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if errors.Is(err, syscall.EADDRINUSE) && tries < 1000 {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find a free port: %w", err)
		}
		listeners = append(listeners, listener)
		free, err := reserve(port)
		if err != nil {
			return nil, fmt.Errorf("reserve a port: %w", err)
		}
		if free {
			ports = append(ports, port)
		}
	}
	return ports, nil
}
