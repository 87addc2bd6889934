package config

import (
	"slices"
	"sync"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/session"
)

// This file answers which servers may receive passwords. There are two sources: this node's file,
// and the servers that a person with the fleet's secret has trusted. No token can widen either.

// trust contains the second source. All copies and versions of a configuration share it.
type trust struct {
	mu      sync.Mutex
	stored  func() policy.TrustedServers // nil: none
	assumed []*policy.TrustedServer
}

// FollowTrust sets the source of the fleet's trusted servers.
func (c *Config) FollowTrust(stored func() policy.TrustedServers) {
	c.EnableReload()
	c.trust.mu.Lock()
	defer c.trust.mu.Unlock()
	c.trust.stored = stored
}

// Trusting returns a copy with a fixed list of trusted servers, for a process without a ledger.
func (c *Config) Trusting(list policy.TrustedServers) *Config {
	own := *c
	own.trust = &trust{stored: func() policy.TrustedServers { return list }}
	return &own
}

// ShareTrust makes a new version of the file use the trusted servers of the running one.
func (c *Config) ShareTrust(running *Config) { c.trust = running.trust }

// AssumeTrust lets this process trust servers until `end` is called, for the checks of one request.
func (c *Config) AssumeTrust(servers []policy.TrustedServer) (end func()) {
	own := xslices.Map(servers, func(s policy.TrustedServer) *policy.TrustedServer { return &s })
	t := c.trust
	t.mu.Lock()
	defer t.mu.Unlock()
	t.assumed = append(t.assumed, own...)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.assumed = slices.DeleteFunc(t.assumed, func(s *policy.TrustedServer) bool { return slices.Contains(own, s) })
	}
}

// find returns the keys of an address. ok is false if it is not trusted. t may be nil.
func (t *trust) find(a topology.Addr) (keys []policy.ServerKey, ok bool) {
	if t == nil {
		return nil, false
	}
	t.mu.Lock()
	stored := t.stored
	for _, s := range t.assumed {
		if s.Server == a {
			keys, ok = append(keys, s.Keys...), true
		}
	}
	t.mu.Unlock()
	if stored == nil {
		return keys, ok
	}
	s, isStored := stored().Find(a)
	return append(keys, s.Keys...), ok || isStored
}

// FileLists reports whether a server is a seed in this node's file, or matches discovery.allow.
func (c *Config) FileLists(a topology.Addr) bool {
	for cluster := range c.Clusters {
		if c.HasSeed(cluster, a) {
			return true
		}
	}
	return c.Discovery.Names(a)
}

// Lists reports whether a server may receive passwords.
func (c *Config) Lists(a topology.Addr) bool {
	_, isTrusted := c.trust.find(a)
	return isTrusted || c.FileLists(a)
}

// Allows reports whether Remora may contact a server that a request names.
func (c *Config) Allows(a topology.Addr) bool {
	_, isTrusted := c.trust.find(a)
	return isTrusted || c.Discovery.Allows(a)
}

// listsAddress reports whether each server that answers at an address may receive passwords. That
// is not so if a person has accepted only certificates for it.
func (c *Config) listsAddress(a topology.Addr) bool {
	keys, isTrusted := c.trust.find(a)
	needsCertificate := len(keys) > 0 && !slices.ContainsFunc(keys, func(k policy.ServerKey) bool { return !k.IsCertificate() })
	return (isTrusted && !needsCertificate) || c.FileLists(a)
}

// Login returns the settings with which this node logs in to servers with some accounts.
func (c *Config) Login(accounts *MySQL, d policy.Detection) (*session.Config, error) {
	login, err := accounts.Adapter(d, c.listsAddress)
	if err != nil {
		return nil, err
	}
	login.TrustedKeys = func(a topology.Addr) string {
		keys, _ := c.trust.find(a)
		return PEMOf(keys)
	}
	return login, nil
}

// PEMOf returns keys in the form of the file mysql.public_keys.
func PEMOf(keys []policy.ServerKey) string {
	return xslices.Join(keys, "\n", func(k policy.ServerKey) string { return k.PEM })
}
