package templates

import (
	"embed"
	"fmt"
	"os"
	"path"
	"strings"
)

// Embedded is the prefix of the sources of shipped templates.
const Embedded = "embedded:"

// The sources of the shipped templates.
const (
	HAProxy  = Embedded + "haproxy.cfg.ctmpl"
	ProxySQL = Embedded + "proxysql.cnf.ctmpl"
)

//go:embed haproxy.cfg.ctmpl proxysql.cnf.ctmpl
var shipped embed.FS

// Load reads a shipped template or a file.
func Load(source string) (string, error) {
	name, ok := strings.CutPrefix(source, Embedded)
	if !ok {
		b, err := os.ReadFile(source)
		if err != nil {
			return "", fmt.Errorf("read the template: %w", err)
		}
		return string(b), nil
	}
	b, err := shipped.ReadFile(path.Clean(name))
	if err != nil {
		return "", fmt.Errorf("unknown built-in template %q; use %s or %s", source, HAProxy, ProxySQL)
	}
	return string(b), nil
}
