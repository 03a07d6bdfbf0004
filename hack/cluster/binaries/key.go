package binaries

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
)

// keyFiles are the source files that are part of the cache key.
var keyFiles = []string{"kubernetes/go.mod", "kubernetes/go.sum", "coredns/go.mod", "coredns/main.go", "pause/main.go"}

// Directory returns the cache directory for the current versions, flags and platform.
func Directory(source string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find the user's cache directory: %w", err)
	}
	key, err := cacheKey(source, runtime.GOOS, runtime.GOARCH, All())
	if err != nil {
		return "", err
	}
	return filepath.Join(cache, "messaginginbox-operator", key), nil
}

func cacheKey(source, goos, goarch string, set []Binary) (string, error) {
	hash := sha256.New()
	for _, name := range keyFiles {
		content, err := os.ReadFile(filepath.Join(source, name))
		if err != nil {
			return "", fmt.Errorf("compute the cache key: %w", err)
		}
		writePart(hash, name, content)
	}
	for _, binary := range set {
		writePart(hash, binary.Name, []byte(binary.Package+" "+binary.LDFlags))
	}
	writePart(hash, "conda", fmt.Append(nil, condaPackages))
	writePart(hash, "platform", []byte(goos+"/"+goarch))
	return hex.EncodeToString(hash.Sum(nil))[:16], nil
}

// writePart prefixes the content with its length, so that different inputs cannot collide.
func writePart(hash io.Writer, name string, content []byte) {
	_, _ = fmt.Fprintf(hash, "%s %d\n", name, len(content))
	_, _ = hash.Write(content)
}
