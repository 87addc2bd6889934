package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/sidecar/config"
)

// FillVolume copies this program to a directory. If template names a file, it also writes
// proxysql.cnf from it, with the content of a file in place of each ${file:PATH}.
func FillVolume(dir, template string) error {
	if template != "" {
		if err := writeProxyConfig(filepath.Join(dir, "proxysql.cnf"), template); err != nil {
			return err
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "remora"), program, 0o755) //nolint:gosec // another user may run it
}

var filePlaceholder = regexp.MustCompile(`\$\{file:([^}]+)\}`)

func writeProxyConfig(file, template string) error {
	original, err := textfile.Read(template, config.MaxFileSize)
	if err != nil {
		return err
	}
	var failures []error
	text := filePlaceholder.ReplaceAllStringFunc(original, func(placeholder string) string {
		value, err := readForProxy(filePlaceholder.FindStringSubmatch(placeholder)[1])
		failures = append(failures, err)
		return value
	})
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o600)
}

// readForProxy returns a secret in the syntax of libconfig's strings. ProxySQL 2.7 puts passwords
// from its file into SQL unquoted (Read_MySQL_Users_from_configfile), and logs that after an error.
func readForProxy(file string) (string, error) {
	secret, err := config.ReadSecretFile(file)
	if err != nil {
		return "", err
	}
	if strings.Contains(secret, "'") || strings.ContainsFunc(secret, unicode.IsControl) {
		return "", fmt.Errorf("%s contains a single quotation mark or a control character, which ProxySQL cannot read "+
			"from its file; use another password", file)
	}
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(secret), nil
}
