package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/sidecar/config"
)

// credentials is the directory in which systemd provides secrets to running services.
const credentials = "/run/credentials/"

// loadSecrets sets the environment variables from the file `secrets` in the directory of the
// configuration. It does not replace variables that are already set. The systemd unit reads the
// same file (EnvironmentFile).
func loadSecrets(config string) error {
	raw, err := os.ReadFile(secretsBeside(config))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(raw)) {
		key, value, isPair := strings.Cut(strings.TrimSpace(line), "=")
		if !isPair || strings.HasPrefix(key, "#") || strings.HasPrefix(key, ";") {
			continue
		}
		if _, set := os.LookupEnv(key); set {
			continue
		}
		if quote := value[:min(1, len(value))]; len(value) > 1 && (quote == `"` || quote == "'") &&
			strings.HasSuffix(value, quote) {
			value = value[1 : len(value)-1]
		}
		if err := os.Setenv(key, value); err != nil {
			return fmt.Errorf("%s: set %s: %w", secretsBeside(config), key, err)
		}
	}
	return nil
}

func secretsBeside(config string) string { return filepath.Join(filepath.Dir(config), "secrets") }

// loadConfig reads a configuration with its secrets.
func loadConfig(file string) (config.Config, error) {
	secretsError := loadSecrets(file)
	cfg, err := config.Load(file)
	if err != nil {
		err = withAdvice(err, file, secretsError)
	}
	return cfg, err
}

// withAdvice adds the solution to an error about secrets that the user cannot read.
func withAdvice(err error, config string, secretsError error) error {
	switch text := err.Error(); {
	case strings.Contains(text, credentials):
		return fmt.Errorf("%w\nonly root and the running service can read the files in %s; start remora.service and use "+
			"sudo", err, credentials)
	case secretsError != nil && strings.Contains(text, "environment variable"):
		return fmt.Errorf("%w\n"+
			"Remora reads environment variables from %s, but you cannot read that file; use "+
			"sudo", err, secretsBeside(config))
	case strings.Contains(text, "environment variable"):
		return fmt.Errorf("%w\n"+
			"set each missing variable in your shell, or add it to %s as a NAME=VALUE line", err,
			secretsBeside(config))
	}
	return err
}

// secretError shortens the error if the user has no permission to read the secret or a certificate.
func secretError(err error) error {
	var path *fs.PathError
	if errors.As(err, &path) && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("you cannot read %s", path.Path)
	}
	return err
}

// authenticatesItself reports whether the configuration has a secret or certificates, which
// authenticate the command. Then it needs no token.
func (c clientConfig) authenticatesItself() bool {
	return c.Secret != (config.Secret{}) || c.TLS != (access.Files{})
}

// unreadableConfig returns the advice for a user who has no permission to read the default
// configuration; empty if that is not the problem.
func (a *app) unreadableConfig() string {
	f, err := os.Open(a.defaultConfig)
	if err == nil {
		_ = f.Close()
	}
	if !errors.Is(err, fs.ErrPermission) {
		return ""
	}
	return fmt.Sprintf("you cannot read %s, which contains the sidecar addresses. Use sudo, or set REMORA_NODES, "+
		"REMORA_TOKEN and REMORA_CA. An administrator can create a token with `remora token create NAME --role read` and "+
		"print the CA certificate with `remora secret ca`", a.defaultConfig)
}
