package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

func (r *SetRoute) cluster() string { return r.Cluster }

func (r *SetRoute) change(_ *State, c *Cluster, e entry) Result {
	switch {
	case c.Intent != nil:
		return c.refuseRunning()
	case r.Expect != c.Route.Epoch:
		return c.refuseStale(r.Expect)
	case c.Route.Writer != "" && r.Writer != c.Route.Writer && !c.Observed:
		return refuse(RuleOneWriter, "%s is the primary, and only a failover or switchover can change that", c.Route.Writer)
	}
	readers, refusal := c.checkAssignment(r.Writer, r.Readers)
	if refusal.Refused != "" {
		return refusal
	}
	c.Route = c.newRoute(r.Writer, readers, e)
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
func (c Cluster) checkAssignment(writer topology.Addr, readers []topology.Reader) ([]topology.Reader, Result) {
	if writer != "" && !c.knows(writer) {
		return nil, c.refuseUnknown(writer)
	}
	sorted := slices.Clone(readers)
	slices.SortFunc(sorted, func(a, b topology.Reader) int { return compareAddr(a.Addr, b.Addr) })
	for i, r := range sorted {
		switch {
		case !c.knows(r.Addr):
			return nil, c.refuseUnknown(r.Addr)
		case r.Weight < 1:
			return nil, refuse(RuleCommand, "reader %s has weight %d; the minimum is 1", r.Addr, r.Weight)
		case i > 0 && sorted[i-1].Addr == r.Addr:
			return nil, refuse(RuleCommand, "reader %s is listed twice", r.Addr)
		}
	}
	return sorted, Result{}
}

func compareAddr(a, b topology.Addr) int { return cmp.Compare(a, b) }

func orNone(a topology.Addr) string { return cmp.Or(string(a), "none") }

// formatTime formats a time for a sentence. It uses UTC, because the result must be the same on all
// nodes.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
