package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (r *SetRoute) cluster() string { return r.Cluster }

func (r *SetRoute) change(_ *State, c *Cluster, e entry) Result {
	switch {
	case c.Intent != nil:
		return c.refuseRunning()
	case r.Expect != c.Route.Epoch:
		return c.refuseStale(r.Expect)
	case c.Route.Writer != "" && r.Writer != c.Route.Writer && !c.Observed:
		return refuse(RuleOneWriter, "%s is the primary; only a failover or switchover can replace it", c.Route.Writer)
	}
	readers, refusal := c.checkAssignment(r.Writer, r.Readers)
	if refusal.IsRefused() {
		return refusal
	}
	c.beginSite(r.Site, e)
	// After the first route nothing is promotable: a proxy that has never had one is not fenced.
	c.setRoute(r.Writer, readers, r.Replication, e)
	if r.Rows != nil {
		c.Route.Rows = append([]topology.Row(nil), r.Rows...)
	}
	return Result{Epoch: e.epoch}
}

func (s *Settle) cluster() string { return s.Cluster }

func (s *Settle) change(_ *State, c *Cluster, _ entry) Result {
	if s.Epoch != c.Route.Epoch {
		return c.refuseStale(s.Epoch)
	}
	c.Promotable, c.EverListed = c.Route.Listed(), c.Route.Listed()
	return Result{}
}

func (r *RecordOverride) cluster() string { return r.Cluster }

func (r *RecordOverride) change(s *State, c *Cluster, e entry) Result {
	o := r.Override
	if c.HasRecorded(&o) {
		return Result{}
	}
	c.Overrides = append(filtered(c.Overrides, func(x topology.Override) bool { return x.Node == o.Node }), o)
	s.note(e, event.Event{Kind: event.ProxyOverridden, At: o.At, Cluster: c.Name, Server: o.Primary, By: o.By,
		Message: fmt.Sprintf("While there was no leader, %s. The fleet took control of this proxy again at %s.", &o,
			formatTime(e.at)),
		Details: map[string]string{"node": o.Node, "mode": string(o.Mode)}})
	return Result{}
}

// HasRecorded reports whether the ledger has recorded the end of an override.
func (c Cluster) HasRecorded(o *topology.Override) bool {
	return slices.ContainsFunc(c.Overrides, func(x topology.Override) bool { return x.Node == o.Node && x.At.Equal(o.At) })
}

// setRoute commits a route. Without `replication`, a route to the same writer keeps its list.
func (c *Cluster) setRoute(writer topology.Addr, readers []topology.Reader, replication []topology.ListedServer, e entry) {
	old, since := c.Route, e.at
	if writer == old.Writer {
		since = old.Began()
		if len(replication) == 0 {
			replication = old.Replication
		}
	}
	if writer != old.Writer || c.Observed {
		c.Shutdown = nil
	}
	c.Route = topology.Route{Cluster: c.Name, Epoch: e.epoch, Writer: writer, Mode: topology.Open, Readers: readers,
		Replication: append([]topology.ListedServer(nil), replication...), Rows: old.Rows, At: e.at, Since: since}
	c.Route = c.Site.ApplyToRoute(c.Route)
	c.Records = c.Records.With(writer, endManual)
	listed := c.Route.Listed()
	if c.Observed { // no proxy holds an older route
		c.Promotable, c.EverListed = listed, nil
	}
	c.EverListed = topology.SortAddrs(slices.Concat(c.EverListed, listed))
	c.Promotable = filtered(c.Promotable, func(a topology.Addr) bool { return !slices.Contains(listed, a) })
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
		case r.Weight < 0:
			return nil, refuse(RuleCommand, "reader %s has a negative weight (%d)", r.Addr, r.Weight)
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
