package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// DescribeMissingTLS names a proxy that would connect to a server as its writer without TLS,
// although the server requires that of a user; nil if there is none. Connections in the pool hide
// this until a new one is needed.
func (c *Cluster) DescribeMissingTLS(a topology.Addr) *reason.Reason {
	t := c.RecentTest(a)
	if t == nil || len(t.TLSAccounts) == 0 || c.Observed { // another tool may add the row
		return nil
	}
	usesTLS := func(r topology.Row) bool { return r.Writer && r.UseSSL != 0 && c.Resolve(r.Name) == a }
	for _, p := range c.Snapshot.Proxies {
		user, needsTLS := xslices.Find(p.Users, func(user string) bool { return slices.Contains(t.TLSAccounts, user) })
		if needsTLS && !p.Agent && !slices.ContainsFunc(p.Rows, usesTLS) { // agents report no rows
			return reason.Newf("%s requires TLS of the user %s, but its row in the writer hostgroup of ProxySQL on %s has "+
				"use_ssl=0", a, user, p.Node)
		}
	}
	return nil
}
