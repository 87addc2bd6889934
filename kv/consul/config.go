package consul

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/kv"
)

// Defaults of Config.
const (
	DefaultPrefix  = kv.DefaultPrefix
	DefaultTimeout = 2 * time.Second
	DefaultWait    = 10 * time.Second
)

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
	// Datacenter is the data center whose KV store is used; empty: that of the agent at Address.
	Datacenter string
	// Token is the ACL token; empty: anonymous. It is never logged.
	Token string
	// Namespace and Partition exist in Consul Enterprise only.
	Namespace string
	Partition string
	TLS       TLS
	// Timeout limits one call with all its attempts; 0: DefaultTimeout.
	Timeout time.Duration
	// Wait is the duration of a blocking query of Watch. A frozen Consul is detected after Wait plus
	// Timeout. 0: DefaultWait.
	Wait time.Duration
}

// TLS are the options of an https address. An address without a scheme is an https one if any of
// them is set.
type TLS struct {
	CAFile     string `yaml:"ca"`          // PEM; empty: the system's authorities
	CertFile   string `yaml:"cert"`        // PEM, the client's certificate
	KeyFile    string `yaml:"key"`         // PEM, its key
	ServerName string `yaml:"server_name"` // expected in Consul's certificate; empty: the address's host
	Insecure   bool   `yaml:"insecure"`    // accept any certificate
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
	scheme, rest := splitAddress(c.Address)
	switch {
	case c.Address == "":
		return errors.New("consul: no address")
	case scheme != "" && scheme != "http" && scheme != "https" && scheme != "unix":
		return fmt.Errorf("consul: invalid address %q: expected host:port, or a URL with the scheme http, https or unix",
			c.Address)
	case rest == "":
		return fmt.Errorf("consul: address %q has no host", c.Address)
	case strings.Contains(rest, "@"):
		return errors.New("consul: the address must not contain a user name or password; use an ACL token instead")
	case scheme != "" && scheme != "https" && c.TLS != TLS{}:
		return fmt.Errorf("consul: TLS options are set, but address %q does not use https", c.Address)
	case (c.TLS.CertFile == "") != (c.TLS.KeyFile == ""):
		return errors.New("consul: a client certificate requires both a certificate file and a key file")
	case c.Timeout < 0 || c.Wait < 0:
		return errors.New("consul: a timeout is negative")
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

func splitAddress(address string) (scheme, rest string) {
	if scheme, rest, ok := strings.Cut(address, "://"); ok {
		return scheme, rest
	}
	return "", address
}
