package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Lock waits for the exclusive lock with the given name, which all test processes of this user share.
// The kernel releases the lock if the process exits without calling unlock.
func Lock(name string) (unlock func(), err error) {
	file, err := openLockFile(name)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil { // #nosec G115 -- a file descriptor
		return nil, errors.Join(fmt.Errorf("lock %s: %w", file.Name(), err), file.Close())
	}
	return func() { _ = file.Close() }, nil // The file is empty.
}

func openLockFile(name string) (*os.File, error) {
	path := filepath.Join(os.TempDir(), fmt.Sprintf("messaging-inbox-%s-%d", name, os.Getuid()))
	return os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600) // #nosec G304 -- a test tool
}
