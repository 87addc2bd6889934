package config

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/host"
)

// systemStateDir is the state directory of the systemd unit.
const systemStateDir = "/var/lib/remora"

// copyPaths returns where the last valid content of a file can be, in the order of preference. No
// setting decides this, because the file may be unreadable. The name depends on the path of the
// file, so that several sidecars can run on one host.
func copyPaths(file string) (paths []string) {
	abs, _ := filepath.Abs(file) // without a working directory, all relative paths share one name
	sum := sha256.Sum256([]byte(abs))
	name := fmt.Sprintf("last-valid-config-%x.yaml", sum[:6])
	if dir, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":"); dir != "" { // set by systemd
		return []string{filepath.Join(dir, name)}
	}
	if info, err := os.Stat(systemStateDir); err == nil && info.IsDir() {
		paths = append(paths, filepath.Join(systemStateDir, name))
	}
	if home, err := os.UserHomeDir(); err == nil {
		paths = append(paths, filepath.Join(home, ".local", "state", "remora", name))
	}
	return paths
}

// SaveCopy keeps the content of the file for [LoadLastValid]. The copy contains only the locations
// of secrets, as the file does, and no comments.
func (c *Config) SaveCopy() error {
	if c.File == "" || c.text == nil {
		return nil
	}
	err := errors.New("there is no state directory; set the environment variable STATE_DIRECTORY")
	for _, path := range copyPaths(c.File) {
		if old, readErr := os.ReadFile(path); readErr == nil && bytes.Equal(old, c.text) {
			return nil
		}
		if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			err = atomicfile.Write(path, 0o600, func(w io.Writer) error {
				_, err := w.Write(c.text)
				return err
			})
		}
		if err == nil {
			return nil
		}
	}
	return err
}

// HasChanged reports whether the file differs from the one with which a sidecar last started.
func (c *Config) HasChanged() bool {
	last, _ := lastValidText(c.File)
	return c.File != "" && !bytes.Equal(c.text, last)
}

// ErrForeignCopy reports that the last valid configuration belongs to another user. That user could
// make this process send its secrets anywhere, or run commands.
var ErrForeignCopy = errors.New("the saved copy of the last valid configuration is owned by another OS user")

// lastValidText returns the copy of a file. It must belong to this user or to root.
func lastValidText(file string) (raw []byte, err error) {
	err = fs.ErrNotExist
	for _, path := range copyPaths(file) {
		if raw, readErr := readOwn(path); readErr == nil {
			return raw, nil
		} else if errors.Is(readErr, ErrForeignCopy) {
			err = readErr
		}
	}
	return nil, err
}

func readOwn(path string) ([]byte, error) {
	link, err := os.Lstat(path)
	if err != nil || !link.Mode().IsRegular() {
		return nil, fs.ErrNotExist
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if uid, _ := host.Owner(info); (uid != 0 && uid != os.Geteuid()) || !os.SameFile(link, info) {
		return nil, ErrForeignCopy
	}
	return io.ReadAll(f)
}

func savedCopy(file string, raw []byte) *Content {
	return &Content{file: file, text: string(raw), isSavedCopy: true}
}

// LoadLastValid returns the configuration with which a sidecar last started from a file. `invalid`
// is why the file cannot be used now. It is returned if there is no usable copy.
func LoadLastValid(file string, invalid error) (Config, error) {
	raw, err := lastValidText(file)
	if err != nil {
		return Config{}, invalid
	}
	cfg, err := savedCopy("the last valid configuration", raw).parse()
	if err != nil {
		return Config{}, invalid
	}
	cfg.File, cfg.Invalid = file, invalid
	return cfg, nil
}

// ReadForClients returns the content of a file for commands that need only a part of it. If the
// file is missing or has wrong keys, it returns the last valid content if there is one, and
// `invalid` says why. If `invalid` is [ErrForeignCopy], the content is that of the file. It
// reads no secrets.
func ReadForClients(file string) (content *Content, invalid, err error) {
	if content, err = readFile(file); err == nil {
		_, _, invalid = content.parseKeys()
	} else {
		invalid = err
	}
	if invalid != nil {
		switch last, lastErr := lastValidText(file); {
		case lastErr == nil:
			return savedCopy(file, last), invalid, nil
		case errors.Is(lastErr, ErrForeignCopy):
			return content, lastErr, err
		}
	}
	return content, nil, err
}

// ParseLastValid is [ParseUnchecked] for the last valid content of a file.
func ParseLastValid(file string) (Config, error) {
	raw, err := lastValidText(file)
	if err != nil {
		return Config{}, err
	}
	return savedCopy(file, raw).Unchecked()
}

// CheckForReading returns an error if the passwords or the directory that the watchdog and the
// emergency commands need cannot be read.
func (c *Config) CheckForReading() error {
	_, servers := c.MySQL.Password.Read()
	_, proxy := c.ProxySQL.Password.Read()
	_, dir := os.Stat(cmp.Or(c.DataDir, "."))
	return cmp.Or(servers, proxy, dir)
}
