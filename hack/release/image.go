package main

import (
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/messaginginbox/operator/hack/cluster/image"
)

// imageArchive returns the operator's image as an OCI archive, and optionally pushes the image.
//
// It does not use ko, which needs a base image from a registry or a Docker daemon (ko 0.18 tries to
// pull even "scratch"). The demo and the tests build this image with neither.
func (r release) imageArchive(architectures []string, push bool) ([]byte, error) {
	tag, err := name.NewTag(r.image)
	if err != nil {
		return nil, fmt.Errorf("invalid image name %q: %w", r.image, err)
	}
	index, err := r.imageIndex(architectures)
	if err != nil {
		return nil, err
	}
	digest, err := index.Digest()
	if err != nil {
		return nil, err
	}
	fmt.Printf("%s@%s\n", tag, digest)
	if push {
		if err := remote.WriteIndex(tag, index, remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return nil, fmt.Errorf("pushing %s: %w", tag, err)
		}
	}
	return r.archive(func(dir string) error {
		path, err := layout.Write(dir, empty.Index)
		if err != nil {
			return err
		}
		return path.AppendIndex(index, layout.WithAnnotations(map[string]string{
			"io.containerd.image.name":          containerdName(tag),
			"org.opencontainers.image.ref.name": tag.TagStr(),
		}))
	})
}

// imageIndex builds one image per architecture from the binaries in bin/image.
func (r release) imageIndex(architectures []string) (v1.ImageIndex, error) {
	if len(architectures) == 0 {
		return nil, errors.New("specify at least one architecture, such as amd64")
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, arch := range architectures {
		binary, err := os.ReadFile(filepath.Join(r.root, "bin", "image", arch, "inbox"))
		if err != nil {
			return nil, err
		}
		licenses, err := r.licenses(".", "linux_"+arch)
		if err != nil {
			return nil, err
		}
		config := v1.ConfigFile{Architecture: arch, Created: v1.Time{Time: r.created}, Config: v1.Config{Labels: r.labels()}}
		img, err := image.Build(config, "/inbox",
			image.File{Path: "/inbox", Mode: 0o755, Content: binary},
			image.File{Path: "/LICENSES.txt", Mode: 0o644, Content: licenses},
			image.File{Path: "/etc/ssl/certs/ca-certificates.crt", Mode: 0o644, Content: caBundle()})
		if err != nil {
			return nil, fmt.Errorf("building the %s image: %w", arch, err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add:        img,
			Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}},
		})
	}
	return index, nil
}

// labels must match the labels in the Dockerfile.
func (r release) labels() map[string]string {
	return map[string]string{
		"org.opencontainers.image.title":       "messaging-inbox-operator",
		"org.opencontainers.image.description": "Manages Symfony Messenger inbox tables in PostgreSQL",
		"org.opencontainers.image.source":      repositoryURL,
		"org.opencontainers.image.licenses":    "Apache-2.0",
		"org.opencontainers.image.version":     r.version,
		"org.opencontainers.image.revision":    r.revision,
	}
}

// caBundle returns Mozilla's root CAs, except those with constraints that PEM cannot express.
func caBundle() []byte {
	var out []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return out
}

// containerdName returns the fully qualified name under which containerd looks up the image.
func containerdName(tag name.Tag) string {
	registry := tag.RegistryStr()
	if registry == name.DefaultRegistry {
		registry = "docker.io"
	}
	return registry + "/" + tag.RepositoryStr() + ":" + tag.TagStr()
}
