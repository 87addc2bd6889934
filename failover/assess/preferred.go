package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
)

// Preferred returns the servers with the best promotion rule, if that is `must` or `prefer`.
func (c *Cluster) Preferred() []*Server {
	for _, rule := range []policy.Promotion{policy.Must, policy.Prefer} {
		best := xslices.Filter(c.Servers, func(s *Server) bool {
			own := c.Policy.Server(s.Addr)
			return own.Promotion == rule && !own.Ignore
		})
		if len(best) > 0 {
			return best
		}
	}
	return nil
}

// PreferredToPrimary returns a preferred server, if possible one that replicates. It is nil if the
// primary is such a server, or if there is none.
func (c *Cluster) PreferredToPrimary() *Server {
	best := c.Preferred()
	if len(best) == 0 || slices.Contains(best, c.Primary) {
		return nil
	}
	return best[max(0, slices.IndexFunc(best, func(s *Server) bool { return s.Fresh() && s.Replicates() }))]
}
