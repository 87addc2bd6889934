package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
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
func (s Secret) Read() (string, error) {
	switch {
	case s.File != "" && s.Env != "":
		return "", errors.New("both `file` and `env` are set; use only one of them")
	case s.File != "":
		raw, err := os.ReadFile(s.File)
		if errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w; to let Remora's user read the file, run: %s", err, LetRemoraRead(s.File))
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
			return "", fmt.Errorf("environment variable %s is not set", s.Env)
		}
		if v == "" {
			return "", fmt.Errorf("environment variable %s is empty", s.Env)
		}
		return v, nil
	default:
		return "", nil
	}
}
