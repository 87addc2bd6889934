package assess

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// DescribeFailingLogins names a reason why a proxy could not log in to a server as its writer; nil
// if none is known.
func (c *Cluster) DescribeFailingLogins(a topology.Addr) *reason.Reason {
	why := cmp.Or(c.DescribeRefusedUsers(a), c.DescribeMissingTLS(a))
	for n := range c.Snapshot.Proxies {
		why = cmp.Or(why, c.DescribeWrongPassword(&c.Snapshot.Proxies[n], a))
	}
	return why
}

// DescribeWrongPassword names a user in service whose password in a proxy a server does not accept;
// nil if there is none. Connections in the pool hide this until a new one is needed.
func (c *Cluster) DescribeWrongPassword(p *topology.Proxy, a topology.Addr) *reason.Reason {
	s, _ := xslices.Find(c.Snapshot.Sidecars, func(s topology.Sidecar) bool { return s.Node == p.Node })
	if s.LoginFailures == nil {
		return nil
	}
	all := s.LoginFailures.Applications
	for _, w := range all {
		isOfCluster := slices.Contains(p.Users, w.User) || slices.Contains(p.RuleUsers, w.User)
		if w.Server != a || !isOfCluster {
			continue
		}
		ofUser := xslices.Filter(all, func(o topology.WrongPassword) bool { return o.User == w.User })
		failsOnPrimary := slices.ContainsFunc(ofUser, func(o topology.WrongPassword) bool { return o.Server == c.PrimaryAddr })
		if !failsOnPrimary || c.isStillNeeded(p, ofUser) { // otherwise the user may be obsolete
			return reason.Newf("%s does not accept the password of the user %s that ProxySQL on %s has in mysql_users%s",
				a, w.User, p.Node, phrase.When(failsOnPrimary && a != c.PrimaryAddr,
					". Neither does the primary, so only old connections work"))
		}
	}
	return nil
}

// isStillNeeded reports whether a user that cannot log in has old sessions, or may be the cause of
// failed connections.
func (c *Cluster) isStillNeeded(p *topology.Proxy, ofUser []topology.WrongPassword) bool {
	return slices.ContainsFunc(ofUser, func(w topology.WrongPassword) bool { return w.HasSessions }) ||
		slices.ContainsFunc(p.Failures, func(f topology.ServerFailure) bool { return f.Server == c.PrimaryAddr })
}
