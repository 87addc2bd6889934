package consul

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/kv"
)

// DefaultPrefix is the default of Config.Prefix.
const DefaultPrefix = kv.DefaultPrefix

// Config contains the address of one Consul and how to connect. Nothing is taken from the
// environment.
type Config struct {
	// Name tells several Consuls apart in errors; empty: the address.
	Name string
	// Address is host:port, http://host:port[/path], https://host:port[/path] or
	// unix:///path/of/socket.
	Address string
	// Prefix is the KV folder of all clusters; empty: DefaultPrefix.
	Prefix string
	// Token is the ACL token; empty: anonymous. It is never logged.
	Token string
	// Services is true if the catalog also gets the route of each cluster.
	Services bool
	// Options.Timeout limits one call with all its requests.
	consulhttp.Options
}

// The errors of a Publisher's methods; test with errors.Is.
var (
	// ErrDenied: Consul refused the ACL token, or one side refused the certificate of the other.
	// Nothing was changed.
	ErrDenied = errors.New("denied")
	// ErrUnreachable: Consul refused or closed the connection, did not answer in time or has no
	// leader. It may have executed a running transaction.
	ErrUnreachable = errors.New("consul did not respond")
	// ErrRefused: Consul answered with an error, or the answer does not come from Consul.
	ErrRefused = errors.New("invalid answer")
)

// Validate returns an error if the configuration is invalid.
func (c Config) Validate() error {
	if err := c.Options.Validate(c.Address); err != nil {
		return err
	}
	for part := range strings.SplitSeq(c.prefix(), "/") {
		if part == "" || part == "." || part == ".." {
			return fmt.Errorf("consul: invalid prefix %q: expected names separated by single slashes", c.Prefix)
		}
	}
	return nil
}

// prefix returns the prefix without slashes at its ends.
func (c Config) prefix() string {
	return strings.Trim(cmp.Or(c.Prefix, DefaultPrefix), "/")
}

// where describes the Consul in errors.
func (c Config) where() string {
	if c.Name == "" || c.Name == c.Address {
		return "consul " + c.Address
	}
	return fmt.Sprintf("consul %s (%s)", c.Name, c.Address)
}
