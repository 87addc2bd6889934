package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remora-ha/remora/internal/consulhttp"
)

func TestSecretFilesThatOthersCanReadAreReported(t *testing.T) {
	dir := t.TempDir()
	file := func(name string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("hidden"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	var c Config
	c.API.Token.File = file("token", 0o644)
	c.MySQL.Password.File = file("password", 0o600)
	c.ProxySQL.Password.File = filepath.Join(dir, "missing")
	c.Consul = []Consul{{Token: Secret{File: file("consul", 0o604)},
		TLS: consulhttp.TLS{CertFile: file("cert", 0o644), KeyFile: file("key", 0o666)}}}

	exposed := c.ExposedSecrets()
	for _, name := range []string{"token", "consul", "key"} {
		if path := filepath.Join(dir, name); !strings.HasSuffix(exposed[path], " "+path) {
			t.Errorf("no command for %s: %v", name, exposed)
		}
	}
	if len(exposed) != 3 {
		t.Errorf("%d files, want 3: %v", len(exposed), exposed)
	}
}

func TestTheGroupMayReadASecretThatRootOwns(t *testing.T) {
	if mode := safeMode(0o640, 0); mode != 0o640 {
		t.Errorf("owned by root: %o", mode)
	}
	if mode := safeMode(0o640, 1000); mode != 0o600 {
		t.Errorf("owned by another user: %o", mode)
	}
}
