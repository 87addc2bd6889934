package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// DescribeWrongPassword names a user in service whose password in a proxy a server does not accept;
// nil if there is none. Connections in the pool hide this until a new one is needed.
func (c *Cluster) DescribeWrongPassword(a topology.Addr) *reason.Reason {
	for _, s := range c.Snapshot.Sidecars {
		p, hasProxy := xslices.Find(c.Snapshot.Proxies, func(p topology.Proxy) bool { return p.Node == s.Node })
		if s.LoginFailures == nil || !hasProxy {
			continue
		}
		all := s.LoginFailures.Applications
		for _, w := range all {
			isOfCluster := slices.Contains(p.Users, w.User) || slices.Contains(p.RuleUsers, w.User)
			if w.Server != a || !isOfCluster || c.isObsoleteUser(&p, all, w.User) {
				continue
			}
			failsOnPrimary := a != c.PrimaryAddr && slices.ContainsFunc(all, func(o topology.WrongPassword) bool {
				return o.Server == c.PrimaryAddr && o.User == w.User
			})
			return reason.Newf("%s does not accept the password of the user %s that ProxySQL on %s has in mysql_users%s",
				a, w.User, s.Node, phrase.When(failsOnPrimary, ". Neither does the primary, so only old connections work"))
		}
	}
	return nil
}

// isObsoleteUser reports whether a user cannot log in to the primary either, and nothing shows that
// a client needs it.
func (c *Cluster) isObsoleteUser(p *topology.Proxy, all []topology.WrongPassword, user string) bool {
	isIdle := slices.Contains(all, topology.WrongPassword{Server: c.PrimaryAddr, User: user})
	return isIdle && !slices.ContainsFunc(p.Failures, func(f topology.ServerFailure) bool { return f.Server == c.PrimaryAddr })
}
