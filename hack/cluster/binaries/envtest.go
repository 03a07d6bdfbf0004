package binaries

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/messaginginbox/operator/hack/cluster/progress"
)

const assetsVariable = "KUBEBUILDER_ASSETS"

// EnvtestAssets returns a directory that has the binaries of Envtest. It takes the first source that works:
// KUBEBUILDER_ASSETS, a prebuilt copy, setup-envtest's download, and compiling into directory.
func EnvtestAssets(ctx context.Context, source, directory string, downloader Downloader, show *progress.Printer) (string, error) {
	if assets := os.Getenv(assetsVariable); assets != "" {
		return assets, checkAssets(assets)
	}
	prebuiltErr := InstallPrebuilt(ctx, directory, Envtest(), show)
	if prebuiltErr == nil {
		return directory, nil
	}
	// Keep the download out of directory, so that a node never mixes Kubernetes versions.
	assets, downloadErr := downloader.download(ctx, show)
	if downloadErr == nil {
		return assets, nil
	}
	show.Note("The API server will be compiled, which is slow.\n%v\n%v", prebuiltErr, downloadErr)
	return directory, compile(ctx, source, directory, Envtest(), show)
}

func checkAssets(assets string) error {
	if !filepath.IsAbs(assets) {
		return fmt.Errorf("%s is %s, but each test runs in its own directory: use an absolute path", assetsVariable, assets)
	}
	missing, err := missingIn(assets, Envtest())
	if len(missing) > 0 {
		return fmt.Errorf("%s is %s, which has no %s: correct or unset the variable", assetsVariable, assets, missing[0].Name)
	}
	return err
}

// Downloader runs setup-envtest, which keeps its downloads in a directory of its own.
type Downloader struct {
	// Tool is the path of hack/tool.
	Tool string
	// Flags are added to "setup-envtest use".
	Flags []string
	// StallTimeout is how long a download may receive nothing. A slow download has no time limit.
	StallTimeout time.Duration
}

// NewDownloader returns a Downloader that gives up on a stalled download within 30 seconds. source is the
// path of hack/cluster.
func NewDownloader(source string) Downloader {
	return Downloader{Tool: filepath.Join(source, "..", "tool"), StallTimeout: 14 * time.Second}
}

var errStalled = errors.New("the download has stalled")

// download returns the directory of the downloaded binaries.
func (d Downloader) download(ctx context.Context, show *progress.Printer) (string, error) {
	defer show.Done()
	show.Step("downloading the API server with setup-envtest")
	// The first call compiles the tool, which must not count as a stall.
	if output, err := exec.CommandContext(ctx, d.Tool, "setup-envtest", "version").CombinedOutput(); err != nil {
		return "", fmt.Errorf("install setup-envtest: %w\n%s", err, output)
	}
	scratch, err := os.MkdirTemp("", "setup-envtest-")
	if err != nil {
		return "", fmt.Errorf("create a directory for the download: %w", err)
	}
	defer func() { _ = os.RemoveAll(scratch) }()

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go d.cancelWhenStalled(ctx, scratch, cancel)

	arguments := append([]string{"setup-envtest", "use", envtestKubernetes, "--print", "path"}, d.Flags...)
	cmd := exec.CommandContext(ctx, d.Tool, arguments...)
	cmd.Env = append(os.Environ(), "TMPDIR="+scratch) // setup-envtest downloads to a temporary file.
	var problems strings.Builder
	cmd.Stderr = &problems
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("setup-envtest: %w %s", cmp.Or(context.Cause(ctx), err), strings.TrimSpace(problems.String()))
	}
	return strings.TrimSpace(string(output)), nil
}

// cancelWhenStalled calls cancel once the files in directory have not changed in size for StallTimeout. It
// notices that within twice that time.
func (d Downloader) cancelWhenStalled(ctx context.Context, directory string, cancel context.CancelCauseFunc) {
	var previous int64
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(d.StallTimeout):
		}
		size := sizeOf(directory)
		if size == previous {
			cancel(errStalled)
		}
		previous = size
	}
}

// sizeOf returns the total size of the files in directory that it can read.
func sizeOf(directory string) (bytes int64) {
	entries, _ := os.ReadDir(directory)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}
