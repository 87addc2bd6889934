package assess

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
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
		refusal.Message = fmt.Sprintf("Remora can no longer log in to %s: %s", s.Addr, t.Login)
		refusal.Remedy = RemedyFor(cmp.Or(t.Cause.Kind, topology.CauseLoginRefused))
	case t.Failure != "":
		refusal.Message = fmt.Sprintf("Remora cannot open a new connection to %s: %s", s.Addr, t.Failure)
		refusal.Remedy = fmt.Sprintf("%s. Then run `remora doctor`, which tries again", RemedyFor(t.Cause.Kind))
	default:
		return t.Preflight.Obstacles
	}
	return []model.Refusal{refusal}
}

// FaultsOf returns each error on a server, whether Remora knows its meaning or not: those of the
// tests, of replication, and of the last attempt at each repair for which `counts` is true.
func (c *Cluster) FaultsOf(s *Server, counts func(*model.Attempt) bool) []model.Refusal {
	list := slices.Clone(c.WhyStepsFail(s))
	fault := func(remedy, format string, args ...any) {
		list = append(list, model.Refusal{Rule: "preflight", Subject: s.Addr, Message: fmt.Sprintf(format, args...),
			Remedy: remedy})
	}
	const followFinding = "`remora status -v` shows the finding for this server, and what to do"
	switch x := s.Channel(); {
	case x == nil:
	case x.SQL != topology.ThreadYes && x.SQLError != "":
		fault(followFinding, "the applier of %s has failed%s", s.Addr, phrase.Colon(Gist(x.SQLError)))
	case x.IO != topology.ThreadYes && x.IOError != "" && c.Server(x.Source).Fresh():
		fault(followFinding, "%s cannot receive from %s: %s", s.Addr, x.Source, x.IOError)
	}
	for _, t := range c.Attempts {
		isOwn := t.Owner == model.OwnerRepair && t.Step.Target == s.Addr && slices.Contains(stepsOfFailover, t.Step.Kind)
		if isOwn && t.Failed() && counts(&t) {
			fault("remove the cause of this error", "the step %q has failed: %s", t.Step, t.Error)
		}
	}
	return list
}

// stepsOfFailover are the repairs whose statements a failover sends too.
var stepsOfFailover = []model.StepKind{model.Repoint, model.StartReplica, model.SetSemiSync, model.SetReadOnly}

// HasFault reports whether a server has an error, or has had one in the last minute.
func (c *Cluster) HasFault(s *Server) bool {
	return len(c.FaultsOf(s, func(t *model.Attempt) bool { return c.Snapshot.TakenAt.Sub(t.Last) < testedFor })) > 0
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
	return xslices.FindPointer(c.ServerTests, func(t *model.ServerTest) bool { return t.Server == a })
}
