package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// imageUser is the user and the group of the container. It is "nonroot" in distroless images.
const imageUser = 65532

// writeImage writes an OCI archive with one image for each program. The key is the architecture.
func (r *release) writeImage(programs map[string]string) error {
	if len(programs) == 0 {
		return nil
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, arch := range slices.Sorted(maps.Keys(programs)) {
		image, err := r.image(arch, programs[arch])
		if err != nil {
			return fmt.Errorf("cannot build the image for %s: %w", arch, err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image,
			Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}}})
	}
	dir, err := os.MkdirTemp("", "remora-image")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	name := layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": r.version})
	if err := path.AppendIndex(index, name); err != nil {
		return err
	}
	var entries []entry
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		entries = append(entries, entry{name: name, mode: 0o644, content: content})
		return err
	})
	var out bytes.Buffer
	return cmp.Or(err, r.tar(&out, entries),
		os.WriteFile(filepath.Join(r.dir, "remora_"+r.version+"_oci.tar"), out.Bytes(), 0o644))
}

// image contains only the program and its user. The sidecar writes only to its volumes.
func (r *release) image(arch, program string) (v1.Image, error) {
	content, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	var files bytes.Buffer
	if err := r.tar(&files, []entry{
		{name: "etc/", mode: 0o755}, {name: "etc/remora/", mode: 0o755},
		{name: "etc/group", mode: 0o644, content: fmt.Appendf(nil, "remora:x:%d:\n", imageUser)},
		{name: "etc/passwd", mode: 0o644, content: fmt.Appendf(nil, "remora:x:%d:%[1]d::/var/lib/remora:\n", imageUser)},
		{name: "run/", mode: 0o755}, {name: "run/remora/", mode: 0o750, owner: imageUser},
		{name: "usr/", mode: 0o755}, {name: "usr/bin/", mode: 0o755}, {name: "usr/bin/remora", mode: 0o755, content: content},
		{name: "var/", mode: 0o755}, {name: "var/lib/", mode: 0o755}, {name: "var/lib/remora/", mode: 0o700, owner: imageUser},
	}); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(files.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{OS: "linux", Architecture: arch, Created: v1.Time{Time: r.time},
		RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User: fmt.Sprintf("%d:%[1]d", imageUser), Env: []string{"PATH=/usr/bin"},
			Entrypoint: []string{"/usr/bin/remora"}, Cmd: []string{"run", "--config", "/etc/remora/config.yaml"},
			ExposedPorts: map[string]struct{}{"3030/tcp": {}, "3031/tcp": {}},
			Volumes:      map[string]struct{}{"/var/lib/remora": {}, "/run/remora": {}},
			Labels: map[string]string{
				"org.opencontainers.image.source":   "https://github.com/remora-ha/remora",
				"org.opencontainers.image.licenses": "Apache-2.0",
				"org.opencontainers.image.version":  r.version, "org.opencontainers.image.revision": r.revision,
			},
		}})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(image, layer)
}
