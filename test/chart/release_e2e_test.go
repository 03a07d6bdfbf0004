//go:build e2e

package chart

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
)

const releaseDir = "../../dist/release/"

const releaseInbox = `apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 7d}
  discardsFailedMessages: true
  transports: [{name: orders, type: amqp}]
  pruning: {schedule: "* * * * *"}
`

func releasedChart(t *testing.T) string {
	t.Helper()
	paths := must.Get(filepath.Glob(releaseDir + "*.tgz")).Or(t)
	if len(paths) != 1 {
		t.Fatalf("found %d charts in dist/release: run make release first", len(paths))
	}
	return paths[0]
}

func TestRelease_CLIMatchesChecksumsAndKrew(t *testing.T) {
	run := func(name string, args ...string) string {
		command := exec.Command(name, args...)
		command.Dir, command.Stderr = releaseDir, t.Output()
		return string(must.Get(command.Output()).Or(t))
	}
	var chart struct{ AppVersion string }
	must.Succeed(t, yaml.Unmarshal([]byte(must.Get(tool(t, "", "helm", "show", "chart", releasedChart(t))).Or(t)), &chart))
	version := chart.AppVersion
	archive := "inbox_" + version + "_" + runtime.GOOS + "_" + runtime.GOARCH + ".tar.gz"
	must.Contain(t, run("sha256sum", "--check", "SHA256SUMS"), archive, "install.yaml", "image.tar", ".tgz")

	krew := string(must.Get(os.ReadFile(releaseDir + "krew.yaml")).Or(t))
	must.Contain(t, krew, "version: "+version, "/"+version+"/"+archive, strings.Fields(run("sha256sum", archive))[0])

	dir := extract(t, releaseDir+archive)
	must.Contain(t, run(filepath.Join(dir, "inbox"), "version"), version)
}

func TestRelease_ArchivesContainLicenses(t *testing.T) {
	archives := must.Get(filepath.Glob(releaseDir + "inbox_*.tar.gz")).Or(t)
	if len(archives) == 0 {
		t.Fatal("found no archive in dist/release: run make release first")
	}
	for _, archive := range archives {
		requireLicenses(t, archive)
	}
}

func TestRelease_ImageContainsLicenses(t *testing.T) {
	image := extract(t, releaseDir+"image.tar")
	layers := 0
	for _, blob := range must.Get(filepath.Glob(image + "/blobs/sha256/*")).Or(t) {
		// Each architecture has one layer, and the other blobs are JSON.
		if !json.Valid(must.Get(os.ReadFile(blob)).Or(t)) {
			layers++
			requireLicenses(t, blob)
		}
	}
	if layers == 0 {
		t.Fatal("found no layer in the image")
	}
}

// requireLicenses checks that a tar archive has the licenses of Go, of this project and of each
// module in the archive's binary.
func requireLicenses(t *testing.T, archive string) {
	t.Helper()
	dir := extract(t, archive)
	binaries := must.Get(filepath.Glob(dir + "/inbox*")).Or(t) // inbox.exe on Windows
	must.Equal(t, len(binaries), 1, archive)
	build := must.Get(buildinfo.ReadFile(binaries[0])).Or(t)

	ours := must.Get(os.ReadFile("../../LICENSE")).Or(t)
	wanted := []string{
		"==> Go <==\n\nCopyright 2009 The Go Authors.",
		"==> " + build.Main.Path + "/LICENSE <==\n\n" + string(ours),
		"/NOTICE <==",
	}
	for _, module := range build.Deps {
		wanted = append(wanted, "==> "+module.Path+"/")
	}
	texts := string(must.Get(os.ReadFile(dir + "/LICENSES.txt")).Or(t))
	for _, want := range wanted {
		if !strings.Contains(texts, want) {
			t.Errorf("LICENSES.txt in %s lacks %.100q", archive, want)
		}
	}
}

// extract unpacks a tar archive and returns the new directory.
func extract(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	command := exec.Command("tar", "-xf", archive, "-C", dir)
	command.Stderr = t.Output()
	must.Succeed(t, command.Run())
	return dir
}

func TestRelease_InstallsAndPrunes(t *testing.T) {
	released := releasedChart(t)
	// Use the local node, and do not build a development image.
	t.Setenv("INBOX_TEST_CONTEXT", "")
	t.Setenv("INBOX_IMAGE", "unused")
	env := must.Get(environment.Prepare(t.Context(), "release", t.Output())).Or(t)
	must.Cleanup(t, func() error { return env.Down(context.Background()) })
	must.Succeed(t, env.LoadImage(t.Context(), must.Get(filepath.Abs(releaseDir+"image.tar")).Or(t)))

	t.Run("manifest", func(t *testing.T) {
		must.Get(env.Kubectl(t.Context(), "apply", "--server-side", "-f", releaseDir+"install.yaml")).Or(t)
		must.Get(env.Kubectl(t.Context(), "-n", namespace, "rollout", "status", "deployment", "--timeout=4m")).Or(t)
		requirePruning(t, env, "manifest")
		must.Get(env.Kubectl(t.Context(), "delete", "-f", releaseDir+"install.yaml", "--timeout=4m")).Or(t)
	})
	t.Run("chart", func(t *testing.T) {
		must.Get(tool(t, "", "helm", "install", "inbox", released, "--kubeconfig", env.Kubeconfig,
			"--namespace", namespace, "--create-namespace", "--wait", "--timeout=4m")).Or(t)
		requirePruning(t, env, "chart")
	})
}

// requirePruning creates an inbox in a new namespace and database, and waits for a successful run.
func requirePruning(t *testing.T, env *environment.Environment, name string) {
	t.Helper()
	ctx := t.Context()
	must.Succeed(t, env.CreateNamespace(ctx, name))
	must.Succeed(t, env.Postgres.CreateDatabase(ctx, name))
	must.Succeed(t, env.PutSecret(ctx, name, "database", "url", env.Postgres.URL(name)))
	must.Succeed(t, env.Apply(ctx, name, releaseInbox))
	for _, condition := range []string{"Ready", "PruningHealthy"} {
		if _, err := env.Kubectl(ctx, "-n", name, "wait", "messaginginbox/orders",
			"--for=condition="+condition, "--timeout=4m"); err != nil {
			t.Fatal(err, must.Get(env.Kubectl(ctx, "-n", name, "describe", "messaginginboxes,pods")).Or(t))
		}
	}
}
