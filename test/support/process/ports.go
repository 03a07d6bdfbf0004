package process

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
)

// Ports of servers lie above the usual ones of brokers and of Kubernetes, and below those that the kernel
// gives to clients: until a server has bound its port, which takes seconds on a busy machine, a connection of
// anybody could take one of those.
const (
	firstPort = 16000
	lastPort  = 29999
)

// reserved are the ports of this process. Each is also a locked byte of a file, which the kernel unlocks at
// the end of the process.
var reserved sync.Map

var reservations = sync.OnceValues(func() (*os.File, error) {
	name := filepath.Join(os.TempDir(), fmt.Sprintf("messaging-inbox-ports-%d", os.Getuid()))
	return os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600) // #nosec G304 -- a test tool
})

// reserve says whether no other test on this machine has the port. A server binds it only when it has
// started, which can take seconds.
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

// FreePorts returns different TCP ports of the host that were free a moment ago, and that no other test on
// this machine gets while this process runs.
func FreePorts(ctx context.Context, host string, count int) ([]int, error) {
	ports := make([]int, 0, count)
	var listeners []net.Listener // held until all are known, so that they differ
	defer func() {
		for _, listener := range listeners {
			_ = listener.Close() // nobody has connected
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
