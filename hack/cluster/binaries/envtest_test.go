package binaries

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha512"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/hack/cluster/progress"
)

// archive returns a release of envtest whose binaries contain their names.
func archive(t *testing.T) []byte {
	t.Helper()
	var content bytes.Buffer
	compressed := gzip.NewWriter(&content)
	files := tar.NewWriter(compressed)
	for _, binary := range Envtest() {
		headerErr := files.WriteHeader(&tar.Header{Name: "envtest/" + binary.Name, Mode: 0o755, Size: int64(len(binary.Name))})
		_, writeErr := files.Write([]byte(binary.Name))
		if err := errors.Join(headerErr, writeErr); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(files.Close(), compressed.Close()); err != nil {
		t.Fatal(err)
	}
	return content.Bytes()
}

// localDownloader returns a Downloader for a local index. serve answers the request for the archive.
func localDownloader(t *testing.T, serve func(http.ResponseWriter, *http.Request, []byte)) Downloader {
	t.Helper()
	content := archive(t)
	version := "v" + strings.Replace(envtestKubernetes, "x", "0", 1)
	name := fmt.Sprintf("envtest-%s-%s-%s.tar.gz", version, runtime.GOOS, runtime.GOARCH)
	var server *httptest.Server
	server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/index.yaml" {
			serve(w, r, content)
			return
		}
		_, _ = fmt.Fprintf(w, "releases: {%s: {%s: {hash: '%x', selfLink: '%s/archive'}}}",
			version, name, sha512.Sum512(content), server.URL)
	}))
	t.Cleanup(server.Close)
	downloader := NewDownloader("..")
	downloader.StallTimeout = time.Hour
	downloader.Flags = []string{"--index", server.URL + "/index.yaml", "--bin-dir", t.TempDir()}
	return downloader
}

// withoutPrebuilt leaves on PATH only what hack/tool needs, and so no conda client and no Kubernetes.
func withoutPrebuilt(t *testing.T) {
	t.Helper()
	path := t.TempDir()
	for _, name := range []string{"bash", "dirname", "go"} {
		found, err := exec.LookPath(name)
		if err = errors.Join(err, os.Symlink(found, filepath.Join(path, name))); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", path)
	t.Setenv(assetsVariable, "")
}

func envtestAssets(t *testing.T, directory string, downloader Downloader) (string, error) {
	t.Helper()
	return EnvtestAssets(t.Context(), writeSource(t), directory, downloader, progress.New(os.Stderr))
}

func TestEnvtestAssets_PrefersVariableThenPrebuilt(t *testing.T) {
	cached, declared := directoryWith(t, Envtest()), directoryWith(t, Envtest())
	for variable, want := range map[string]string{declared: declared, "": cached} {
		t.Setenv(assetsVariable, variable)
		if got, err := envtestAssets(t, cached, Downloader{}); err != nil || got != want {
			t.Errorf("with %q: got %s, %v; want %s", variable, got, err, want)
		}
	}
}

func TestEnvtestAssets_RefusesUnusableVariable(t *testing.T) {
	for variable, want := range map[string]string{t.TempDir(): "has no kube-apiserver", "bin/k8s": "absolute path"} {
		t.Setenv(assetsVariable, variable)
		if _, err := envtestAssets(t, t.TempDir(), Downloader{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %q: error = %v, want %q", variable, err, want)
		}
	}
}

func TestEnvtestAssets_DownloadsWithoutCondaClient(t *testing.T) {
	withoutPrebuilt(t)
	downloader := localDownloader(t, func(w http.ResponseWriter, _ *http.Request, content []byte) { _, _ = w.Write(content) })
	assets, err := envtestAssets(t, t.TempDir(), downloader)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(assets, 0o700) }) // setup-envtest makes the directory read-only.
	if content, readErr := os.ReadFile(filepath.Join(assets, "etcd")); string(content) != "etcd" {
		t.Errorf("etcd contains %q (%v)", content, readErr)
	}
}

// The test's source tree has no Kubernetes, so the compiler's error shows that compiling was tried.
func TestEnvtestAssets_CompilesAfterFailedDownload(t *testing.T) {
	withoutPrebuilt(t)
	refused := localDownloader(t, func(w http.ResponseWriter, r *http.Request, _ []byte) { http.NotFound(w, r) })
	stalled := localDownloader(t, func(w http.ResponseWriter, r *http.Request, content []byte) {
		_, _ = w.Write(content[:10])
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	stalled.StallTimeout = 300 * time.Millisecond
	for name, downloader := range map[string]Downloader{"refused": refused, "stalled": stalled} {
		_, err := envtestAssets(t, t.TempDir(), downloader)
		if err == nil || !strings.Contains(err.Error(), "build k8s.io/kubernetes/cmd/kube-apiserver") {
			t.Errorf("%s: error = %v, want that of the compiler", name, err)
		}
	}
}
