package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

var chartVersions = regexp.MustCompile(`(?m)^(version|appVersion): .*$`)

// writeChart writes the archive that `helm package` would, but with the time of the commit.
func (r *release) writeChart() error {
	var entries []entry
	chart := os.DirFS("packaging/chart")
	err := fs.WalkDir(chart, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(chart, name)
		if name == "Chart.yaml" {
			content = chartVersions.ReplaceAll(content, []byte("$1: "+r.version))
		}
		entries = append(entries, entry{name: "remora/" + name, mode: 0o644, content: content})
		return err
	})
	var out bytes.Buffer
	compressed := gzip.NewWriter(&out)
	return cmp.Or(err, r.tar(compressed, entries), compressed.Close(),
		os.WriteFile(filepath.Join(r.dir, "remora-"+r.version+".tgz"), out.Bytes(), 0o644))
}
