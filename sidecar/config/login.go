package config

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/httpapi/access"
)

// The values of api.orchestrator.
const (
	OrchestratorOff       = "off"
	OrchestratorReadOnly  = "read_only"
	OrchestratorReadWrite = "read_write"
)

// ProxyLogin trusts a reverse proxy that authenticates users, and sends their names in a header.
type ProxyLogin struct {
	Header string `yaml:"header"` // empty: no proxy is trusted
	// From are the IP addresses or networks of the proxies. Everybody there can name any user.
	From []string `yaml:"from,omitempty"`
	// The users of each role. "*" is every user.
	Admin   []string `yaml:"admin,omitempty"`
	Operate []string `yaml:"operate,omitempty"`
	Read    []string `yaml:"read,omitempty"`
}

// RoleOf returns the highest role of a user; empty if the user has none.
func (l *ProxyLogin) RoleOf(user string) access.Role {
	for n, users := range [][]string{l.Admin, l.Operate, l.Read} {
		if slices.Contains(users, user) || slices.Contains(users, "*") {
			return []access.Role{access.Admin, access.Operate, access.Read}[n]
		}
	}
	return ""
}

// Networks returns the valid entries of From.
func (l *ProxyLogin) Networks() (list []netip.Prefix) {
	for _, text := range l.From {
		if ip, err := netip.ParseAddr(text); err == nil {
			list = append(list, netip.PrefixFrom(ip, ip.BitLen()))
		} else if network, err := netip.ParsePrefix(text); err == nil && network.Bits() > 0 {
			list = append(list, network)
		}
	}
	return list
}

var headerName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)

func (c *Config) validateLogin(report reportFunc) {
	oneOf(report, "api.orchestrator", c.API.Orchestrator, OrchestratorOff, OrchestratorReadOnly, OrchestratorReadWrite)
	l := &c.API.ProxyLogin
	if l.Header == "" && len(l.From)+len(l.Admin)+len(l.Operate)+len(l.Read) == 0 {
		return
	}
	switch {
	case !headerName.MatchString(l.Header) || strings.HasPrefix(strings.ToLower(l.Header), "x-remora-"):
		report("api.proxy_login.header", "expected the name of the header in which the reverse proxy passes "+
			"the user name, such as X-Forwarded-User")
	case len(l.From) == 0 || len(l.Networks()) != len(l.From):
		report("api.proxy_login.from", "expected the IP addresses or networks of the reverse proxies; a network that "+
			"matches every address is not allowed")
	case len(l.Admin)+len(l.Operate)+len(l.Read) == 0:
		report("api.proxy_login", "no user has a role; add users to `admin`, `operate` or `read`")
	case !c.authenticated():
		report("api.proxy_login", "this setting requires `secret` or `tls`, so that the leader can trust the other nodes")
	}
}
