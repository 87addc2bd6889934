package assess

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// testedFor is how long the result of a test is valid.
const testedFor = time.Minute

// WhyStepsFail returns what the last preflight has found on a server that Remora can read through
// its old connection.
func (c *Cluster) WhyStepsFail(s *Server) []model.Refusal {
	t := c.LastTest(s.Addr)
	if t == nil || !s.Fresh() {
		return nil
	}
	refusal := model.Refusal{Rule: "preflight", Subject: s.Addr, Causes: []model.Cause{t.Cause}}
	switch {
	case t.Login != "":
		refusal.Message = say.LogInFails(s.Addr, t.Login)
		refusal.Remedy = RemedyFor(cmp.Or(t.Cause.Kind, topology.CauseLoginRefused))
	case t.Failure != "":
		refusal.Message = say.ConnectionFails(s.Addr, t.Failure)
		refusal.Remedy = say.ThenRunDoctor(RemedyFor(t.Cause.Kind))
	default:
		return t.Preflight.Obstacles
	}
	return []model.Refusal{refusal}
}

// RecentTest is the last test of a server; nil without a recent one.
func (c *Cluster) RecentTest(a topology.Addr) *model.ServerTest {
	if t := c.LastTest(a); t != nil && c.Snapshot.TakenAt.Sub(t.At) < testedFor {
		return t
	}
	return nil
}

// LastTest is the last test of a server, however old it is; nil without one.
func (c *Cluster) LastTest(a topology.Addr) *model.ServerTest {
	if n := slices.IndexFunc(c.ServerTests, func(t model.ServerTest) bool { return t.Server == a }); n >= 0 {
		return &c.ServerTests[n]
	}
	return nil
}
