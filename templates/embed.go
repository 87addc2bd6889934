package templates

import (
	"embed"
	"fmt"
	"path"
	"strings"

	"github.com/remora-ha/remora/internal/textfile"
)

// Embedded is the prefix of the sources of shipped templates.
const Embedded = "embedded:"

// The sources of the shipped templates.
const (
	HAProxy  = Embedded + "haproxy.cfg.ctmpl"
	ProxySQL = Embedded + "proxysql.cnf.ctmpl"
)

// MaxSize limits the file of a template.
const MaxSize textfile.Limit = 4

//go:embed haproxy.cfg.ctmpl proxysql.cnf.ctmpl
var shipped embed.FS

// Load reads a shipped template or a file.
func Load(source string) (string, error) {
	name, ok := strings.CutPrefix(source, Embedded)
	if !ok {
		text, err := textfile.Read(source, MaxSize)
		if err != nil {
			return "", fmt.Errorf("read the template: %w", err)
		}
		return text, nil
	}
	b, err := shipped.ReadFile(path.Clean(name))
	if err != nil {
		return "", fmt.Errorf("unknown built-in template %q; use %s or %s", source, HAProxy, ProxySQL)
	}
	return string(b), nil
}
