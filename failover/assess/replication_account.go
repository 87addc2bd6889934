package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// WhyRefusesReplicas returns why the other replicas could not log in to a server; empty if they
// could. If Remora cannot try the account, it must allow the same hosts as on the primary, which
// the replicas use.
func (c *Cluster) WhyRefusesReplicas(a topology.Addr) string {
	t := c.RecentTest(a)
	if t == nil {
		return ""
	}
	rules, primary := t.Preflight.Replication, c.LastTest(c.PrimaryAddr)
	others := xslices.Filter(c.Others(), func(s *Server) bool { return s.Addr != a && s.Channel() != nil })
	allLack := func(has func(topology.ChannelTLS) bool) bool {
		return len(others) > 0 && !slices.ContainsFunc(others, func(s *Server) bool { return has(s.Channel().raw.TLS) })
	}
	switch {
	case t.Replication != "":
		return t.Replication
	case rules.NeedsCertificate && allLack(func(x topology.ChannelTLS) bool { return x.Cert != "" }):
		return "the account requires a certificate, and no other replica has one"
	case rules.NeedsTLS && allLack(func(x topology.ChannelTLS) bool { return x.On }):
		return "the account requires TLS, and no other replica uses it"
	case t.Untested == "" || primary == nil || primary.Preflight.Replication.Hosts == 0:
		return ""
	case rules.Hosts != primary.Preflight.Replication.Hosts:
		return "the account allows other hosts than on the primary, and Remora cannot try it: " + t.Untested
	}
	return ""
}
