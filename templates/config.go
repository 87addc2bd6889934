package templates

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/internal/textfile"
)

// Defaults of Config.
const (
	DefaultPrefix         = "mysql/master" // as in orchestrator
	DefaultAddress        = "127.0.0.1:8500"
	DefaultCommandTimeout = 10 * time.Second
	DefaultSocketTimeout  = 2 * time.Second
	DefaultRetry          = 5 * time.Second
)

// Config describes one file that a Runner updates.
type Config struct {
	// Source is a file, or the name of a shipped template: HAProxy, ProxySQL.
	Source string
	// Destination is the file to write. Its directory must exist.
	Destination string
	// Permissions of the file; 0: those of the existing file, otherwise 0600.
	Permissions fs.FileMode
	// Check runs on the new file before it replaces the old one. Its path is {file} in the arguments,
	// and REMORA_FILE in the environment. Empty: no check.
	Check []string
	// Reload is the command that runs after the file was replaced; empty: none.
	Reload []string
	// CheckTimeout and ReloadTimeout limit the commands; 0: DefaultCommandTimeout.
	CheckTimeout  time.Duration
	ReloadTimeout time.Duration
	// HidesOutput keeps the output of the commands out of the status and the log, because it can quote
	// a password in the file. After a failure it is saved in DataDir, unless that is empty.
	HidesOutput bool
	DataDir     string
	// Prefix is the KV folder of all clusters; empty: DefaultPrefix. The shipped templates read it
	// from REMORA_CONSUL_PREFIX.
	Prefix string
	// Env is added to the environment of the template's `env` functions and of the commands. Commands
	// do not get the variables CONSUL_*, and REMORA_* that end in _PASSWORD or _TOKEN, of the
	// process.
	Env map[string]string
	// Socket is the socket of HAProxy: that of its master (haproxy -S), which also reaches sessions
	// of workers from before a reload, or the stats socket. Empty: HAProxy changes only with the
	// file.
	Socket string
	// SocketTimeout limits one switch through the socket; 0: DefaultSocketTimeout.
	SocketTimeout time.Duration
	// Retry is the time between a failure and the next attempt; 0: DefaultRetry. After a change in
	// Consul it retries at once.
	Retry time.Duration

	// Lookup returns the addresses of a server's name; nil: the system's resolver.
	Lookup func(ctx context.Context, host string) ([]string, error)

	Consul Consul
	Log    *slog.Logger // nil: no log
}

// Consul is the Consul with the KV store. No address or credential is taken from the environment.
type Consul struct {
	// Addresses are its agents: host:port, http://…, https://… or unix:///path; empty: DefaultAddress.
	// The Runner uses the next one when one fails.
	Addresses []string
	// Token is the ACL token, which is never logged. Empty: the content of TokenFile, or anonymous
	// access without one.
	Token     string
	TokenFile string
	consulhttp.Options
}

const maxTokenSize textfile.Limit = 1

// secret returns the configured token.
func (c Consul) secret() (string, error) {
	switch {
	case c.Token != "":
		return c.Token, nil
	case c.TokenFile != "":
		text, err := textfile.Read(c.TokenFile, maxTokenSize)
		if err != nil {
			return "", fmt.Errorf("read Consul's token: %w", err)
		}
		return strings.TrimSpace(text), nil
	default:
		return "", nil
	}
}

// Validate returns all errors in the configuration.
func (c Config) Validate() error {
	var errs []error
	say := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf("templates: "+format, args...))
		}
	}
	say(c.Source == "", "no template is set; specify a template file or %s", HAProxy)
	say(c.Destination == "", "no destination")
	say(c.Destination != "" && filepath.Base(c.Destination) != c.Destination && !filepath.IsAbs(c.Destination),
		"destination %q: expected an absolute path", c.Destination)
	say(c.Permissions&^fs.ModePerm != 0, "permissions %#o: the maximum is 0777", uint32(c.Permissions))
	say(len(c.Check) > 0 && c.Check[0] == "", "the check command is empty")
	say(len(c.Reload) > 0 && c.Reload[0] == "", "the reload command is empty")
	say(min(c.CheckTimeout, c.ReloadTimeout, c.SocketTimeout, c.Retry) < 0, "a negative time")
	return errors.Join(errs...)
}

// withDefaults replaces missing values by their defaults.
func (c Config) withDefaults() Config {
	c.CheckTimeout = cmp.Or(c.CheckTimeout, DefaultCommandTimeout)
	c.ReloadTimeout = cmp.Or(c.ReloadTimeout, DefaultCommandTimeout)
	c.SocketTimeout = cmp.Or(c.SocketTimeout, DefaultSocketTimeout)
	c.Retry = cmp.Or(c.Retry, DefaultRetry)
	c.Prefix = cmp.Or(c.Prefix, DefaultPrefix)
	c.Consul.Options = c.Consul.WithDefaults()
	if len(c.Consul.Addresses) == 0 {
		c.Consul.Addresses = []string{DefaultAddress}
	}
	if c.Lookup == nil {
		c.Lookup = dial.Lookup
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return c
}
