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
	if err := replace(name, mode, true, write); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// WriteJSON replaces a file by a document.
func WriteJSON(name string, mode fs.FileMode, document any) error {
	return Write(name, mode, func(w io.Writer) error { return json.NewEncoder(w).Encode(document) })
}

// WriteVolatileJSON does the same for a file that is useless after a crash of the machine, so it
// does not wait for the disk.
func WriteVolatileJSON(name string, mode fs.FileMode, document any) error {
	return replace(name, mode, false, func(w io.Writer) error { return json.NewEncoder(w).Encode(document) })
}

func replace(name string, mode fs.FileMode, durable bool, write func(io.Writer) error) (err error) {
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = f.Close()
			_ = os.Remove(f.Name())
		}
	}()
	w := bufio.NewWriter(f)
	if err := write(w); err != nil {
		return err
	}
	if err := errors.Join(w.Flush(), f.Chmod(mode)); err != nil {
		return err
	}
	if durable {
		if err := f.Sync(); err != nil {
			return err
		}
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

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
