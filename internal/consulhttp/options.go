package consulhttp

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"
)

// Defaults of Options.
const (
	DefaultTimeout = 2 * time.Second
	DefaultWait    = 10 * time.Second
)

// Options apply to all agents of one Consul, and to all of its clients in Remora.
type Options struct {
	// Datacenter is the data center whose data are used; empty: that of the agent.
	Datacenter string
	// Namespace and Partition exist in Consul Enterprise only.
	Namespace, Partition string
	// TLS is for HTTPS. An address without a scheme uses that if TLS or IsSecure is set.
	TLS      TLS
	IsSecure bool
	// Timeout limits a request that does not wait for a change; 0: DefaultTimeout.
	Timeout time.Duration
	// Wait is the duration of a blocking query; 0: DefaultWait.
	Wait time.Duration
}

// TLS are the settings for HTTPS.
type TLS struct {
	CAFile     string `yaml:"ca"`          // PEM; empty: the system's authorities
	CertFile   string `yaml:"cert"`        // PEM, the client's certificate
	KeyFile    string `yaml:"key"`         // PEM, its key
	ServerName string `yaml:"server_name"` // expected in Consul's certificate; empty: the address's host
	Insecure   bool   `yaml:"insecure"`    // accept any certificate
}

// WithDefaults replaces missing values by their defaults.
func (o Options) WithDefaults() Options {
	o.Timeout, o.Wait = cmp.Or(o.Timeout, DefaultTimeout), cmp.Or(o.Wait, DefaultWait)
	return o
}

// Limit returns the time after which an agent counts as frozen.
func (o Options) Limit(isBlocking bool) time.Duration {
	if isBlocking {
		return o.Timeout + o.Wait + o.Wait/16 // Consul adds up to 1/16 to the waiting time
	}
	return o.Timeout
}

// Validate returns an error if the options cannot be used with the address of an agent.
func (o Options) Validate(address string) error {
	scheme, rest := splitAddress(address)
	switch {
	case address == "":
		return errors.New("consul: no address")
	case strings.Contains(rest, "@"):
		return errors.New("consul: the address must not contain a user name or password; use an ACL token instead")
	case scheme != "" && scheme != "http" && scheme != "https" && scheme != "unix":
		return fmt.Errorf("consul: invalid address %q: expected host:port, or a URL with the scheme http, https or unix",
			address)
	case rest == "":
		return fmt.Errorf("consul: address %q has no host", address)
	case scheme != "" && scheme != "https" && o.TLS != TLS{}:
		return fmt.Errorf("consul: TLS options are set, but address %q does not use https", address)
	case (o.TLS.CertFile == "") != (o.TLS.KeyFile == ""):
		return errors.New("consul: a client certificate requires both a certificate file and a key file")
	case o.Timeout < 0 || o.Wait < 0:
		return errors.New("consul: a timeout is negative")
	}
	return nil
}

func splitAddress(address string) (scheme, rest string) {
	if scheme, rest, ok := strings.Cut(address, "://"); ok {
		return scheme, rest
	}
	return "", address
}

// scope sets the data center, the namespace and the partition of a request, unless a template has
// named them. It drops the values that Consul's library takes from the environment.
func (o Options) scope(u *url.URL) {
	query := u.Query()
	for _, p := range []struct{ name, configured, inherited string }{
		{"dc", o.Datacenter, ""},
		{"ns", o.Namespace, os.Getenv("CONSUL_NAMESPACE")},
		{"partition", o.Partition, os.Getenv("CONSUL_PARTITION")},
	} {
		if named := query.Get(p.name); named != "" && named != p.inherited {
			continue
		}
		if query.Del(p.name); p.configured != "" {
			query.Set(p.name, p.configured)
		}
	}
	u.RawQuery = query.Encode()
}
