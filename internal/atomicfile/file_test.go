package atomicfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestAFileIsReplacedWhollyOrNotAtAll(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	for _, content := range []string{"1\n", "2\n"} {
		if err := WriteJSON(name, 0o644, int(content[0]-'0')); err != nil {
			t.Fatal(err)
		}
		if raw, err := os.ReadFile(name); err != nil || string(raw) != content {
			t.Errorf("%q, %v; want %q", raw, err, content)
		}
	}
	broken := errors.New("broken")
	err := Write(name, 0o600, func(w io.Writer) error {
		_, _ = io.WriteString(w, "half")
		return broken
	})
	raw, _ := os.ReadFile(name)
	if info, _ := os.Stat(name); !errors.Is(err, broken) || string(raw) != "2\n" || info.Mode().Perm() != 0o644 {
		t.Errorf("after an error: %v, %q, %s", err, raw, info.Mode())
	}
	if files, _ := os.ReadDir(filepath.Dir(name)); len(files) != 1 {
		t.Errorf("left behind: %v", files)
	}
}

func TestReadAcceptsOnlyRegularFiles(t *testing.T) {
	dir := t.TempDir()
	file, link, pipe := filepath.Join(dir, "file"), filepath.Join(dir, "link"), filepath.Join(dir, "pipe")
	if err := errors.Join(os.WriteFile(file, []byte("x"), 0o600), os.Symlink(file, link),
		syscall.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, isRead := range map[string]bool{file: true, link: false, pipe: false, dir: false, "/dev/zero": false} {
		if raw, err := Read(name); (err == nil) != isRead || (isRead && string(raw) != "x") {
			t.Errorf("%s: %q, %v", name, raw, err)
		}
	}
}
