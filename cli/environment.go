package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/envfile"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/sidecar/config"
)

// loadSecrets sets the environment variables from the file `secrets` in the directory of the
// configuration. It does not replace variables that are already set. It sets them even if the file
// has errors, because the last valid configuration may need them.
func loadSecrets(configFile string) error {
	file := secretsBeside(configFile)
	raw, err := textfile.ReadBytes(file, config.MaxSecretSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	variables, err := envfile.Parse(file, raw)
	for name, value := range variables {
		if _, isSet := os.LookupEnv(name); isSet {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s: set %s: %w", file, name, err)
		}
	}
	return err
}

// isInvalid reports whether an error of [loadSecrets] concerns the content of the file. A file that
// this user cannot read is not invalid: systemd reads it as root.
func isInvalid(secretsError error) bool {
	var unreadable *fs.PathError
	return secretsError != nil && !errors.As(secretsError, &unreadable)
}

func secretsBeside(config string) string { return filepath.Join(filepath.Dir(config), "secrets") }

// loadConfig reads a configuration with its secrets.
func loadConfig(file string) (config.Config, error) {
	secretsError := loadSecrets(file)
	cfg, err := config.Load(file)
	if isInvalid(secretsError) {
		return cfg, errors.Join(secretsError, err)
	}
	if err != nil {
		err = withAdvice(err, file, secretsError)
	}
	return cfg, err
}

// withAdvice adds the solution to an error about secrets that the user cannot read.
func withAdvice(err error, file string, secretsError error) error {
	switch lacksVariable := errors.Is(err, config.ErrNoVariable); {
	case errors.Is(err, config.ErrCredential):
		return fmt.Errorf("%w\nonly root and the running service can read the files in %s; start remora.service and use "+
			"sudo", err, config.Credentials)
	case isInvalid(secretsError) && lacksVariable:
		return errors.Join(err, secretsError)
	case secretsError != nil && lacksVariable:
		return fmt.Errorf("%w\n"+
			"Remora reads environment variables from %s, but you cannot read that file; use "+
			"sudo", err, secretsBeside(file))
	case lacksVariable:
		return fmt.Errorf("%w\n"+
			"set each missing variable in your shell, or add it to %s as a NAME=VALUE line", err,
			secretsBeside(file))
	}
	return err
}

// secretError shortens the error if the user has no permission to read the secret or a certificate.
func secretError(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrPermission) {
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
