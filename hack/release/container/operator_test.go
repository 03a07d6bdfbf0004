package container

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/messaginginbox/operator/hack/cluster/image"
)

// must ends the test at an error. (The package test/support/must would bring the operator's own dependencies.)
func must[T any](t *testing.T) func(T, error) T {
	return func(value T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func operator() Operator {
	return Operator{Version: "v0.1.0", Revision: "4f2a", Created: time.Unix(1700000000, 0), Programs: []Program{
		{Architecture: "amd64", Content: []byte("for amd64"), SBOM: []byte(`{"bomFormat": "CycloneDX", "metadata": {"component": "amd64"}}`)},
		{Architecture: "arm64", Content: []byte("for arm64"), SBOM: []byte(`{"bomFormat": "CycloneDX", "metadata": {"component": "arm64"}}`)},
	}}
}

func written(t *testing.T, index v1.ImageIndex) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := WriteArchive(index, must[name.Tag](t)(name.NewTag("example.org/inbox:v0.1.0")), &out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// read unpacks an OCI archive and returns the one image in it, and its descriptor.
func read(t *testing.T, archive []byte) (v1.ImageIndex, v1.Descriptor) {
	t.Helper()
	folder := t.TempDir()
	for files := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(folder, filepath.FromSlash(header.Name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, must[[]byte](t)(io.ReadAll(files)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	outer := must[v1.ImageIndex](t)(layout.ImageIndexFromPath(folder))
	manifests := must[*v1.IndexManifest](t)(outer.IndexManifest()).Manifests
	if len(manifests) != 1 {
		t.Fatalf("the archive holds %d images, want 1", len(manifests))
	}
	return must[v1.ImageIndex](t)(outer.ImageIndex(manifests[0].Digest)), manifests[0]
}

func TestTheSameProgramsGiveTheSameArchive(t *testing.T) {
	first := written(t, must[v1.ImageIndex](t)(operator().Index()))
	if !bytes.Equal(first, written(t, must[v1.ImageIndex](t)(operator().Index()))) {
		t.Error("two archives of the same programs differ")
	}
	other := operator()
	other.Programs[1].Content = []byte("another program")
	if bytes.Equal(first, written(t, must[v1.ImageIndex](t)(other.Index()))) {
		t.Error("another program gives the same archive")
	}
}

func TestTheArchiveHasAnImageForEachArchitecture(t *testing.T) {
	index, descriptor := read(t, written(t, must[v1.ImageIndex](t)(operator().Index())))
	if got := descriptor.Annotations["io.containerd.image.name"]; got != "example.org/inbox:v0.1.0" {
		t.Errorf("containerd would name it %q", got)
	}
	var architectures []string
	for _, one := range must[*v1.IndexManifest](t)(index.IndexManifest()).Manifests {
		if one.Platform.Architecture == "unknown" {
			continue
		}
		architectures = append(architectures, one.Platform.Architecture)
		made := must[v1.Image](t)(index.Image(one.Digest))
		if err := validate.Image(made); err != nil {
			t.Error(err)
		}
		config := must[*v1.ConfigFile](t)(made.ConfigFile())
		if config.Architecture != one.Platform.Architecture || config.OS != "linux" || config.Config.User != image.User || !slices.Equal(config.Config.Entrypoint, []string{"/inbox"}) {
			t.Errorf("%s has the config %+v", one.Platform, config)
		}
		files := contents(t, made)
		if files["inbox"] != "for "+config.Architecture {
			t.Errorf("%s runs the program %q", one.Platform, files["inbox"])
		}
		if !strings.HasPrefix(files["etc/ssl/certs/ca-certificates.crt"], "-----BEGIN CERTIFICATE-----") {
			t.Errorf("%s trusts no certificate authority", one.Platform)
		}
		if len(files) != 2 {
			t.Errorf("%s holds %d files, want the program and the certificates, and no shell", one.Platform, len(files))
		}
	}
	if !slices.Equal(architectures, []string{"amd64", "arm64"}) {
		t.Errorf("architectures %v", architectures)
	}
}

func contents(t *testing.T, of v1.Image) map[string]string {
	t.Helper()
	filesystem := mutate.Extract(of)
	defer func() { _ = filesystem.Close() }()
	found := map[string]string{}
	for files := tar.NewReader(filesystem); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return found
		}
		if err != nil {
			t.Fatal(err)
		}
		if header.Typeflag == tar.TypeReg {
			found[header.Name] = string(must[[]byte](t)(io.ReadAll(files)))
		}
	}
}

// Each architecture has a bill of materials and a provenance, about the very image that is beside them.
func TestTheStatementsAreAboutTheImages(t *testing.T) {
	index := must[v1.ImageIndex](t)(operator().Index())
	found := map[string]string{}
	for _, one := range must[*v1.IndexManifest](t)(index.IndexManifest()).Manifests {
		about := one.Annotations["vnd.docker.reference.digest"]
		if about == "" {
			continue
		}
		for _, layer := range must[[]v1.Layer](t)(must[v1.Image](t)(index.Image(one.Digest)).Layers()) {
			var got struct {
				Subject       []subject
				PredicateType string
				Predicate     json.RawMessage
			}
			content := must[io.ReadCloser](t)(layer.Uncompressed())
			if err := json.NewDecoder(content).Decode(&got); err != nil {
				t.Fatal(err)
			}
			if len(got.Subject) != 1 || "sha256:"+got.Subject[0].Digest["sha256"] != about {
				t.Errorf("a statement beside %s is about %v", about, got.Subject)
			}
			found[about+" "+got.PredicateType] = string(got.Predicate)
		}
	}
	for _, one := range must[*v1.IndexManifest](t)(index.IndexManifest()).Manifests {
		if one.Platform.Architecture == "unknown" {
			continue
		}
		for predicateType, word := range map[string]string{predicateSBOM: `"component":"` + one.Platform.Architecture + `"`, predicateProvenance: `"gitCommit":"4f2a"`} {
			if got := found[one.Digest.String()+" "+predicateType]; !strings.Contains(got, word) {
				t.Errorf("%s of %s is %q, without %s", predicateType, one.Platform, got, word)
			}
		}
	}
}

// What a registry keeps gives the very archive again: it has the same digest, and lacks nothing.
func TestARegistryHasTheSameImage(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	tag := must[name.Tag](t)(name.NewTag(strings.TrimPrefix(server.URL, "http://") + "/inbox:v0.1.0"))
	index := must[v1.ImageIndex](t)(operator().Index())
	if err := remote.WriteIndex(tag, index); err != nil {
		t.Fatal(err)
	}
	if pushed := must[v1.ImageIndex](t)(remote.Index(tag)); !bytes.Equal(written(t, pushed), written(t, index)) {
		t.Error("the image from the registry is another one")
	}
}

var label = regexp.MustCompile(`(org\.opencontainers\.image\.\w+)="([^"]*)"`)

// Whoever builds with Docker gets an image that says the same of itself.
func TestTheDockerfileHasTheSameLabels(t *testing.T) {
	dockerfile := string(must[[]byte](t)(os.ReadFile("../../../Dockerfile")))
	got := map[string]string{}
	for _, found := range label.FindAllStringSubmatch(dockerfile, -1) {
		got[found[1]] = found[2]
	}
	want := Operator{Version: "$VERSION", Revision: "$REVISION"}.labels()
	if len(got) != len(want) {
		t.Errorf("the Dockerfile has %d labels, want %d", len(got), len(want))
	}
	for key, value := range want {
		if got[key] != value {
			t.Errorf("the Dockerfile has %s=%q, want %q", key, got[key], value)
		}
	}
}
