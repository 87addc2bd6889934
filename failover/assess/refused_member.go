package assess

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// MayLackAccounts reports whether a replica answers no probe, and refuses their logins, as a new
// server at its address would.
func (c *Cluster) MayLackAccounts(s *Server) bool {
	return s != nil && s != c.Primary && !s.Fresh() &&
		slices.ContainsFunc(c.ProbeFailures(s), func(x model.Cause) bool { return x.Kind == topology.CauseLoginRefused })
}

// RefuseWithoutAccounts refuses a command that needs a login to such a server; otherwise it is nil.
func (c *Cluster) RefuseWithoutAccounts(s *Server) *model.Refusal {
	if !c.MayLackAccounts(s) {
		return nil
	}
	fill := advice.Describe(c.Snapshot.Cluster, "", advice.FillEmptyServer(c.Snapshot.Cluster, s.Addr))[0]
	return &model.Refusal{Rule: "log_in", Subject: s.Addr,
		Message: "Remora cannot log in to " + string(s.Addr) + phrase.Colon(c.WhyUnreadable(s.Addr)),
		Remedy: "if it is the old server, repair Remora's account there. " + strings.TrimSuffix(fill.Text, ".") + " with `" +
			fill.Command + "`. See " + fill.Page}
}
