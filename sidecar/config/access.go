package config

import (
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/remora-ha/remora/httpapi/access"
)

// AcceptOld is the old authentication method of the fleet. Sidecars also accept it while an
// operator changes the configuration of all nodes.
type AcceptOld struct {
	Until  time.Time    `yaml:"until"`  // after this time, the old method is invalid
	Plain  bool         `yaml:"plain"`  // accept connections without authentication and encryption
	Secret Secret       `yaml:"secret"` // the old secret
	TLS    access.Files `yaml:"tls"`    // the old certificates
}

// longestChange limits how long an old method can be accepted.
const longestChange = 31 * 24 * time.Hour

// authenticated reports whether sidecars must authenticate to each other.
func (c *Config) authenticated() bool { return c.Secret != Secret{} || c.TLS != access.Files{} }

func (c *Config) validateAccess(report reportFunc) {
	if c.Secret != (Secret{}) && c.TLS != (access.Files{}) {
		report("tls", "`secret` is also set; use either `secret` or `tls`, not both")
	}
	checkMethod(c.Secret, c.TLS, "", report)
	old := c.AcceptOld
	if old == (AcceptOld{}) {
		return
	}
	given := 0
	for _, is := range []bool{old.Plain, old.Secret != Secret{}, old.TLS != access.Files{}} {
		if is {
			given++
		}
	}
	switch {
	case !c.authenticated():
		report("accept_old", "this setting applies only while you change the authentication method; set the new method "+
			"in the top-level `secret` or `tls`, or remove this setting")
	case given != 1:
		report("accept_old", "set exactly one previous authentication method: `plain: true`, `secret` or `tls`")
	case old.Until.IsZero():
		report("accept_old.until", "set an expiry time, such as %s", time.Now().Add(24*time.Hour).UTC().Format(time.RFC3339))
	case time.Until(old.Until) > longestChange:
		report("accept_old.until", "%s is too far in the future; the limit is %d days",
			old.Until.Format(time.RFC3339), int(longestChange.Hours()/24))
	}
	if !old.ended() {
		checkMethod(old.Secret, old.TLS, "accept_old.", report)
	}
}

// ended reports whether the old method is no longer valid. Its files may then be missing.
func (c AcceptOld) ended() bool { return time.Now().After(c.Until) }

// validateFleet checks whether the other nodes would accept this node's certificate.
func (c *Config) validateFleet(report reportFunc) {
	if s, err := c.Access(); err == nil && s.Method != (access.Method{}) {
		if _, err := access.New(s, slog.New(slog.DiscardHandler)); err != nil {
			report("tls", "%v", err)
		}
	}
}

// checkMethod checks whether the secret or the certificate files exist and can be used.
// validateFleet checks whether the certificates fit this node.
func checkMethod(s Secret, files access.Files, at string, report reportFunc) {
	if s != (Secret{}) {
		if text, err := s.Read(); err != nil {
			report(at+"secret", "%v", err)
		} else if err := access.CheckSecret(text); err != nil {
			report(at+"secret", "%v", err)
		}
	}
	if files == (access.Files{}) {
		return
	}
	for _, f := range []struct{ key, name string }{{"ca", files.CA}, {"cert", files.Cert}, {"key", files.Key}} {
		if f.name == "" {
			report(at+"tls."+f.key, "set ca, cert and key to the paths of PEM files")
		} else if _, err := os.Stat(f.name); err != nil {
			report(at+"tls."+f.key, "%v", err)
		}
	}
}

// Access returns the settings of the connections between the sidecars. They contain the secrets.
func (c *Config) Access() (access.Settings, error) {
	s := access.Settings{Node: c.Node, Hosts: c.API.Hosts}
	for _, n := range c.Nodes {
		s.Members = append(s.Members, access.Member{Name: n.Name, Addrs: []string{n.Raft, n.API}})
	}
	var err error
	s.Method, err = method(c.Secret, c.TLS)
	if err != nil {
		return s, err
	}
	if c.AcceptOld != (AcceptOld{}) {
		old, err := method(c.AcceptOld.Secret, c.AcceptOld.TLS)
		switch {
		case err == nil:
			s.Old, s.Until = &old, c.AcceptOld.Until
		case !c.AcceptOld.ended():
			return s, err
		}
	}
	return s, nil
}

func method(s Secret, files access.Files) (access.Method, error) {
	text, err := s.Read()
	return access.Method{Secret: text, Files: files}, err
}

// Hosts returns the valid host names in the Host header of API requests.
func (c *Config) Hosts() []string {
	hosts := append([]string{}, c.API.Hosts...)
	for _, n := range c.Nodes {
		host, _, _ := net.SplitHostPort(n.API)
		hosts = append(hosts, n.Name, host)
	}
	listen, _, _ := net.SplitHostPort(c.API.Listen)
	return append(hosts, listen)
}
