package config

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Allows reports whether Remora may contact a server that another server names. Seeds are always
// allowed.
func (d *Discovery) Allows(a topology.Addr) bool { return len(d.Allow) == 0 || d.Names(a) }

// Admits reports whether a server that Remora has found becomes a member of its cluster. Once
// Remora manages the cluster, an empty list admits nobody.
func (d *Discovery) Admits(a topology.Addr, isManaged bool) bool {
	if isManaged {
		return d.Names(a)
	}
	return d.Allows(a)
}

// Names reports whether a pattern in Allow matches the server.
func (d *Discovery) Names(a topology.Addr) bool {
	return slices.ContainsFunc(d.Allow, func(pattern string) bool { return matchesServer(pattern, a) })
}

// matchesServer compares an address with a network such as 10.0.4.0/24, or with a shell pattern of
// host or host:port.
func matchesServer(pattern string, a topology.Addr) bool {
	host := strings.ToLower(a.Host())
	ip, err := netip.ParseAddr(host)
	if err == nil {
		ip = ip.Unmap().WithZone("")
		host = ip.String()
	}
	if network, err := netip.ParsePrefix(pattern); err == nil {
		return ip.IsValid() && network.Contains(ip)
	}
	pattern = strings.ToLower(pattern)
	hostPattern, _, _ := strings.Cut(pattern, ":")
	if !ip.IsValid() && hostPattern != "*" {
		hasOtherShape := strings.Contains(host, ".") && !strings.Contains(hostPattern, ".")
		if isNumeric(host) || forAddresses(hostPattern) || hasOtherShape {
			return false
		}
	}
	if full, _ := path.Match(pattern, fmt.Sprintf("%s:%d", host, a.Port())); full {
		return true
	}
	matched, _ := path.Match(pattern, host)
	return matched
}

// isNumeric reports whether a resolver could interpret a name as another spelling of an IP address,
// such as 127.1, 0x7f000001 or 2130706433.
func isNumeric(host string) bool {
	last := host[strings.LastIndexByte(host, '.')+1:]
	return strings.Trim(last, "0123456789") == "" || (strings.HasPrefix(last, "0x") &&
		strings.Trim(last[2:], "0123456789abcdef") == "")
}

// forAddresses reports whether a pattern is for IP addresses. For example, 10.0.4.* must not match
// the name 10.0.4.example.org.
func forAddresses(hostPattern string) bool {
	return strings.ContainsAny(hostPattern, "0123456789") && strings.Trim(hostPattern, "0123456789.*?[]-^") == ""
}

func (c *Config) validateDiscovery(report reportFunc) {
	for i, pattern := range c.Discovery.Allow {
		at := fmt.Sprintf("discovery.allow[%d]", i)
		if strings.Contains(pattern, "/") {
			if network, err := netip.ParsePrefix(pattern); err != nil || network.Addr().Is4In6() {
				report(at, "%q is not a valid network; expected a form such as 10.0.4.0/24 or 2001:db8::/64", pattern)
			}
		} else if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			report(at, "%q is neither a host pattern such as db-*.example.org nor a network such as 10.0.4.0/24", pattern)
		}
	}
}
