package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

func (r *SetRoute) apply(s *State, e entry) Result {
	const action = "setting the route"
	c, refusal := s.cluster(r.Cluster, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case c.Intent != nil:
		return refuse(RuleIntentOpen, "%s of cluster %s is refused: %s %s from %s to %s is open, only it sets the route",
			action, c.Name, c.Intent.Kind, c.Intent.ID, c.Intent.From, c.Intent.To)
	case r.Expect != c.Route.Epoch:
		return refuseStale(action, c, r.Expect)
	case c.Route.Writer != "" && r.Writer != c.Route.Writer && !c.Observed:
		return refuse(RuleOneWriter,
			"%s of cluster %s to writer %s is refused: %s is the writer at epoch %d, and only a failover or a switchover changes it",
			action, c.Name, orNone(r.Writer), c.Route.Writer, c.Route.Epoch)
	}
	readers, refusal := c.checkAssignment(action, r.Writer, r.Readers)
	if refusal.Refused != "" {
		return refusal
	}
	c.Route = c.newRoute(r.Writer, readers, e)
	s.Clusters[c.Name] = c
	return Result{Epoch: e.epoch}
}

// newRoute returns the route that a log entry commits.
func (c Cluster) newRoute(writer topology.Addr, readers []topology.Reader, e entry) topology.Route {
	since := e.at
	if writer == c.Route.Writer {
		since = c.Route.Began()
	}
	return topology.Route{Cluster: c.Name, Epoch: e.epoch, Writer: writer, Mode: topology.Open, Readers: readers,
		At: e.at, Since: since}
}

// checkAssignment checks the writer and the readers of a new route, and returns the sorted readers.
func (c Cluster) checkAssignment(action string, writer topology.Addr,
	readers []topology.Reader) ([]topology.Reader, Result) {
	if writer != "" && !c.knows(writer) {
		return nil, refuse(RuleUnknown, "%s of cluster %s is refused: writer %s is not known; known are %s", action, c.Name,
			writer, topology.JoinAddrs(c.Instances))
	}
	sorted := slices.Clone(readers)
	slices.SortFunc(sorted, func(a, b topology.Reader) int { return compareAddr(a.Addr, b.Addr) })
	for i, r := range sorted {
		switch {
		case !c.knows(r.Addr):
			return nil, refuse(RuleUnknown, "%s of cluster %s is refused: reader %s is not known; known are %s", action,
				c.Name,
				orNone(r.Addr), topology.JoinAddrs(c.Instances))
		case r.Weight < 1:
			return nil, refuse(RuleCommand, "%s of cluster %s is refused: reader %s has weight %d, the least is 1", action,
				c.Name, r.Addr, r.Weight)
		case i > 0 && sorted[i-1].Addr == r.Addr:
			return nil, refuse(RuleCommand, "%s of cluster %s is refused: reader %s is listed twice", action, c.Name, r.Addr)
		}
	}
	return sorted, Result{}
}

func refuseStale(action string, c Cluster, expect uint64) Result {
	return refuse(RuleStale,
		"%s of cluster %s is refused: it was decided upon the route of epoch %d, and the committed one has epoch %d with writer %s",
		action, c.Name, expect, c.Route.Epoch, orNone(c.Route.Writer))
}

func compareAddr(a, b topology.Addr) int { return cmp.Compare(a, b) }

func orNone(a topology.Addr) string {
	if a == "" {
		return "none"
	}
	return string(a)
}

// formatTime formats a time for a sentence. It uses UTC, because the result must be the same on all
// nodes.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
