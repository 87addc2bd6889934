package ledger

import (
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func (d *Discover) apply(s *State, e entry) Result {
	if d.Cluster == "" {
		return refuse(RuleCommand, "the cluster name is empty")
	}
	if s.Fleet != "" && !s.Specs.Has(d.Cluster) {
		return refuse(RuleUnknown, "cluster %s was removed", d.Cluster)
	}
	found := topology.SortAddrs(slices.Clone(d.Addrs))
	if len(found) == 0 {
		return refuse(RuleCommand, "the list of addresses is empty")
	}
	c, exists := s.Clusters[d.Cluster]
	c.Name = d.Cluster
	c.Observed = c.Observed || (d.Observe && !exists)
	c.AwaitsChecks = c.AwaitsChecks || (d.Observe && d.AwaitsChecks && !exists)
	added := slices.DeleteFunc(found, c.knows)
	c.Servers = topology.SortAddrs(slices.Concat(c.Servers, added))
	s.Clusters[d.Cluster] = c
	if c.Observed && !exists && !c.AwaitsChecks {
		s.note(e, observedEvent(c.Name))
	}
	if len(added) > 0 && c.Route.Epoch > 0 { // thousands of new clusters would displace all other events
		x := changed(event.ServerDiscovered, c.Name, "", "", "Discovered %s in %s.", topology.JoinAddrs(added), c.Name)
		if len(added) == 1 {
			x.Server = added[0]
		}
		s.note(e, x)
	}
	return Result{}
}

func (f *Forget) cluster() string { return f.Cluster }

func (f *Forget) change(s *State, c *Cluster, e entry) Result {
	i, ok := slices.BinarySearch(c.Servers, f.Addr)
	switch {
	case !ok:
		return c.refuseUnknown(f.Addr)
	case c.Route.Writer == f.Addr:
		return refuse(RuleInUse, "%s is the primary; switch over to another server first", f.Addr)
	case c.Route.Reads(f.Addr):
		return refuse(RuleInUse,
			"%s is still in the reader hostgroup; stop the server, then try again in a moment", f.Addr)
	case c.Intent != nil && (c.Intent.From == f.Addr || c.Intent.To == f.Addr):
		return c.refuseRunning()
	case slices.ContainsFunc(c.Operations, func(op model.Operation) bool { return op.Uses(f.Addr) }):
		return refuse(RuleInUse, "an operation is using %s; see `remora operation list`", f.Addr)
	}
	c.Servers = slices.Concat(c.Servers[:i], c.Servers[i+1:])
	c.Records = c.Records.WithTaints(c.withoutDataOf(f.Addr, c.Records.Taints()))
	c.dropName(f.Addr)
	if c.Records.Of(f.Addr).Acks.May && c.Route.Writer != "" {
		c.Records = c.Records.With(c.Route.Writer, func(r *model.Record) { r.Excluded = r.Excluded.With(1) })
	}
	// The server may return with incomplete data.
	c.Records = c.Records.With(f.Addr, func(r *model.Record) {
		relaxed := xslices.Filter(r.Undo, func(u model.Undo) bool { return u.Kind == model.RelaxedSyncing })
		*r = model.Record{Addr: r.Addr, Version: r.Version, Cloning: r.Cloning, Taints: r.Taints, Undo: relaxed}
	})
	c.Properties = withoutProperties(c.Properties, f.Addr)
	c.Downtimes = without(c.Downtimes, f.Addr)
	s.note(e, changed(event.ServerForgotten, c.Name, f.Addr, "", "Removed %s from %s.", f.Addr, c.Name))
	s.distrust(e, f.Addr)
	return Result{}
}

func (d *SetDowntime) cluster() string { return d.Cluster }

func (d *SetDowntime) change(s *State, c *Cluster, e entry) Result {
	if !c.knows(d.Downtime.Server) {
		return c.refuseUnknown(d.Downtime.Server)
	}
	if !d.Downtime.Until.After(e.at) {
		return refuse(RuleCommand, "the end time %s is in the past", formatTime(d.Downtime.Until))
	}
	if slices.ContainsFunc(c.Downtimes, func(x model.Downtime) bool {
		return x.Server == d.Downtime.Server && x.IsDrain()
	}) {
		return refuse(RuleInUse, "%s is drained, which includes a downtime", d.Downtime.Server)
	}
	kept, expired := unexpired(c.Name, c.Downtimes, e.at)
	c.setDowntime(kept, d.Downtime)
	x := changed(event.DowntimeStarted, c.Name, d.Downtime.Server, d.Downtime.By, "%s is in downtime until %s.",
		d.Downtime.Server, formatTime(d.Downtime.Until))
	x.Details = map[string]string{"until": formatTime(d.Downtime.Until), "reason": d.Downtime.Reason}
	s.note(e, append(expired, x)...)
	return Result{}
}

// setDowntime stores a list of downtimes, with one more or with one replaced.
func (c *Cluster) setDowntime(list []model.Downtime, d model.Downtime) {
	c.Downtimes = append(without(list, d.Server), d)
	slices.SortFunc(c.Downtimes, func(a, b model.Downtime) int { return compareAddr(a.Server, b.Server) })
}

func (d *EndDowntime) cluster() string { return d.Cluster }

func (d *EndDowntime) change(s *State, c *Cluster, e entry) Result {
	kept := without(c.Downtimes, d.Server)
	if len(kept) == len(c.Downtimes) {
		return refuse(RuleDone, "%s is not in downtime", d.Server)
	}
	for _, op := range c.Operations {
		if t := op.Current(); op.IsOpen() && t != nil && t.Server == d.Server && t.Phase == model.PhaseCommand {
			return refuse(RuleInUse, "operation %s is restarting %s", op.ID, d.Server)
		}
	}
	c.Downtimes = kept
	s.note(e, changed(event.DowntimeEnded, c.Name, d.Server, "", "Ended the downtime for %s.", d.Server))
	return Result{}
}

// without returns a copy of the list without the downtime of a server, or nil if it is empty.
func without(list []model.Downtime, a topology.Addr) []model.Downtime {
	return filtered(list, func(d model.Downtime) bool { return d.Server == a })
}
