package web_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/remora-ha/remora/web"
)

// maxSize is the limit for all files together, compressed.
const maxSize = 150_000

func TestTheFilesAreSmall(t *testing.T) {
	var size int
	err := fs.WalkDir(web.Files(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(web.Files(), name)
		size += compressed(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d bytes compressed", size)
	if size > maxSize {
		t.Errorf("want at most %d", maxSize)
	}
}

// installed returns a directory with the sources and a new installation of the pinned packages.
var installed = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "remora-web-")
	if err != nil {
		return "", err
	}
	temporary, dir = dir, filepath.Join(dir, "web")
	if err := os.CopyFS(filepath.Join(temporary, "api"), os.DirFS("../api")); err != nil { // for openapi.json
		return "", err
	}
	if err := os.CopyFS(filepath.Join(dir, "src"), os.DirFS("src")); err != nil {
		return "", err
	}
	for _, name := range []string{"package.json", "package-lock.json", "tsconfig.json", "build.mjs", "eslint.config.mjs",
		".prettierignore"} {
		text, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return "", err
		}
	}
	return dir, npm(dir, "ci", "--no-audit", "--no-fund", "--prefer-offline")
})

// temporary is removed after all tests.
var temporary string

func npm(dir string, arguments ...string) error {
	c := exec.Command("npm", arguments...)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("npm %s: %w\n%s", arguments, err, out)
	}
	return nil
}

func TestDistIsBuiltFromTheSources(t *testing.T) {
	needs(t, "npm", "npm")
	dir, err := installed()
	if err != nil {
		t.Fatal(err)
	}
	for _, script := range []string{"build", "check"} {
		if err := npm(dir, "run", script); err != nil {
			t.Fatal(err)
		}
	}
	err = fs.WalkDir(web.Files(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		committed, err := fs.ReadFile(web.Files(), name)
		if err != nil {
			return err
		}
		if built, err := os.ReadFile(filepath.Join(dir, "dist", name)); err != nil || !bytes.Equal(built, committed) {
			t.Errorf("web/dist/%s is not what the sources give: run make web", name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func compressed(text []byte) int {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(text)
	_ = w.Close()
	return b.Len()
}
