package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remora-ha/remora/internal/textfile"
)

// Secret is the location of a secret: a file or an environment variable. The configuration file
// never contains the secret itself, so it is safe to print a Secret.
type Secret struct {
	File string `yaml:"file"`
	Env  string `yaml:"env"`
}

// Read returns the secret without trailing newlines. It returns "" if no location is configured. It
// returns an error if the location is empty, because an empty token would give everybody access to
// the API. Errors never contain the secret.
//
// Read changes no other byte. A space or a byte order mark may be part of a secret that the servers
// or the other nodes have, so only a person can remove it: see [CheckSecretText].
func (s Secret) Read() (string, error) {
	switch {
	case s.File != "" && s.Env != "":
		return "", errors.New("both `file` and `env` are set; use only one of them")
	case s.File != "":
		raw, err := textfile.ReadBytes(s.File, MaxSecretSize)
		if errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w; to let Remora's user read the file, run: %s", err, LetRemoraRead(s.File))
		}
		if err != nil && strings.HasPrefix(s.File, Credentials) {
			err = &explained{err.Error(), errors.Join(err, ErrCredential)}
		}
		if err != nil {
			return "", err
		}
		v := strings.TrimRight(string(raw), "\r\n")
		if v == "" {
			return "", fmt.Errorf("file %s is empty", s.File)
		}
		return v, nil
	case s.Env != "":
		v, ok := os.LookupEnv(s.Env)
		if !ok {
			return "", &explained{fmt.Sprintf("environment variable %s is not set", s.Env), ErrNoVariable}
		}
		if v == "" {
			return "", &explained{fmt.Sprintf("environment variable %s is empty", s.Env), ErrNoVariable}
		}
		return v, nil
	default:
		return "", nil
	}
}

// ReadSecretFile reads a secret that an option names, and checks it with [CheckSecretText].
func ReadSecretFile(file string) (string, error) {
	secret, err := Secret{File: file}.Read()
	if err != nil {
		return "", err
	}
	if err := CheckSecretText(file, secret); err != nil {
		return "", fmt.Errorf("%w; save the file as UTF-8 without it, or choose another secret", err)
	}
	return secret, nil
}

// CheckSecretText returns an error if the secret from a file begins or ends with something that an
// editor does not show.
func CheckSecretText(file, secret string) error {
	first, _ := utf8.DecodeRuneInString(secret)
	last, _ := utf8.DecodeLastRuneInString(secret)
	switch {
	case textfile.Decode([]byte(secret)) != secret:
		return fmt.Errorf("%s begins with a byte order mark (BOM)", file)
	case isInvisible(first):
		return fmt.Errorf("%s begins with a space or another invisible character (%U)", file, first)
	case isInvisible(last):
		return fmt.Errorf("%s ends with a space or another invisible character (%U)", file, last)
	}
	return nil
}

func isInvisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// CheckFile applies [CheckSecretText] to the file of a secret. It leaves other errors to
// [Secret.Read].
func (s Secret) CheckFile() error {
	if info, _ := os.Stat(s.File); info == nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	secret, _ := Secret{File: s.File}.Read()
	return CheckSecretText(s.File, secret)
}

// validateSecretFiles checks the files of the secrets, which are listed by key path.
func validateSecretFiles(files map[string]string, report reportFunc) {
	for _, path := range slices.Sorted(maps.Keys(files)) {
		switch err := (Secret{File: files[path]}).CheckFile(); {
		case err == nil, path == "accept_old.secret": // that is how a fleet replaces such a secret
			continue
		case path == "secret":
			report(path, "%v, which counts as part of the secret. If the other nodes have the file without it, save "+
				"this one as UTF-8 without it. If they have the same file, an edit would cut this node off: replace the "+
				"secret with accept_old, see docs/operate/security.md#replace-the-secret", err)
		default:
			report(path, "%v, which counts as part of the secret; save the file as UTF-8 without it. If the secret "+
				"really contains it, use {env: NAME}, and write NAME='VALUE' to the file `secrets`", err)
		}
	}
}

// Credentials is the directory in which systemd provides secrets to running services.
const Credentials = "/run/credentials/"

// The causes for which a command adds advice to an error.
var (
	ErrNoVariable = errors.New("the environment variable of a secret has no value")
	ErrCredential = errors.New("a credential of systemd cannot be read")
)

// explained is an error with its own text, in which [errors.Is] still finds the cause.
type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.cause }
