// Package atomicfile replaces files atomically: a reader finds the old or the new content, also
// after a crash of the machine.
package atomicfile

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Write replaces a file by what a function writes, with these permissions whatever the umask is.
// After an error the old file is unchanged, unless synchronising the directory failed.
func Write(name string, mode fs.FileMode, write func(io.Writer) error) error {
	d, err := Prepare(name, mode, func(f *os.File) error {
		w := bufio.NewWriter(f)
		if err := write(w); err != nil {
			return err
		}
		return w.Flush()
	})
	if err != nil {
		return err
	}
	defer d.Discard()
	return d.Commit()
}

// WriteJSON replaces a file by a document.
func WriteJSON(name string, mode fs.FileMode, document any) error {
	return Write(name, mode, func(w io.Writer) error { return json.NewEncoder(w).Encode(document) })
}

// WriteVolatileJSON does the same for a file that is useless after a crash of the machine, so it
// does not wait for the disk.
func WriteVolatileJSON(name string, mode fs.FileMode, document any) error {
	d, err := prepare(name, mode, false, func(f *os.File) error { return json.NewEncoder(f).Encode(document) })
	if err != nil {
		return err
	}
	defer d.Discard()
	return os.Rename(d.Path, name)
}

// Draft is a hidden file with the complete new content of another one.
type Draft struct {
	Path   string
	target string
}

// Prepare is the first half of [Write], for a caller that examines the file before it is used.
func Prepare(name string, mode fs.FileMode, write func(*os.File) error) (Draft, error) {
	return prepare(name, mode, true, write)
}

// DraftPrefix returns how the drafts of a file begin. A crash can leave one behind.
func DraftPrefix(name string) string { return "." + filepath.Base(name) + "." }

func prepare(name string, mode fs.FileMode, durable bool, write func(*os.File) error) (Draft, error) {
	f, err := os.CreateTemp(filepath.Dir(name), DraftPrefix(name)+"*")
	if err != nil {
		return Draft{}, err
	}
	d := Draft{Path: f.Name(), target: name}
	if err = write(f); err == nil {
		err = f.Chmod(mode)
	}
	if err == nil && durable {
		err = f.Sync()
	}
	if closeErr := f.Close(); err != nil || closeErr != nil {
		d.Discard()
		return Draft{}, cmp.Or(err, closeErr)
	}
	return d, nil
}

// Commit replaces the file, and synchronises its directory.
func (d Draft) Commit() error {
	if err := os.Rename(d.Path, d.target); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(d.target))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Discard deletes the draft, unless it has replaced the file.
func (d Draft) Discard() { _ = os.Remove(d.Path) }

// maxSize limits what Read returns, in bytes.
const maxSize = 256 << 20

// Read returns the content of a regular file. It refuses a symbolic link, a device, a pipe and a
// file of more than 256 MiB, because root also reads files in directories of other users.
func Read(name string) ([]byte, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|readFlags, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() > maxSize {
		return nil, cmp.Or(err, fmt.Errorf("%s is not a regular file, or is larger than 256 MiB", name))
	}
	return io.ReadAll(io.LimitReader(f, maxSize))
}
