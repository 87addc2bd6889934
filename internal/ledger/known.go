package ledger

import (
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func (d *Discover) apply(s *State, e entry) Result {
	if d.Cluster == "" {
		return refuse(RuleCommand, "discovering %s is refused: no cluster is named", topology.JoinAddrs(d.Addrs))
	}
	found := topology.SortAddrs(slices.Clone(d.Addrs))
	if len(found) == 0 {
		return refuse(RuleCommand, "discovering nothing in cluster %s is refused: no address is given", d.Cluster)
	}
	c, exists := s.Clusters[d.Cluster]
	c.Name = d.Cluster
	c.Observed = c.Observed || d.Observe && !exists
	added := slices.DeleteFunc(found, c.knows)
	c.Instances = topology.SortAddrs(slices.Concat(c.Instances, added))
	s.Clusters[d.Cluster] = c
	if c.Observed && !exists {
		s.note(e, observedEvent(c.Name))
	}
	if len(added) > 0 && c.Route.Epoch > 0 { // thousands of new clusters would displace all other events
		x := changed(event.InstanceDiscovered, c.Name, "", "", "Discovered %s in %s.", topology.JoinAddrs(added), c.Name)
		if len(added) == 1 {
			x.Instance = added[0]
		}
		s.note(e, x)
	}
	return Result{}
}

func (f *Forget) apply(s *State, e entry) Result {
	c, refusal := s.cluster(f.Cluster, "forgetting "+string(f.Addr))
	if refusal.Refused != "" {
		return refusal
	}
	i, ok := slices.BinarySearch(c.Instances, f.Addr)
	switch {
	case !ok:
		return refuse(RuleUnknown, "forgetting %s is refused: cluster %s does not know it; known are %s", f.Addr, c.Name,
			topology.JoinAddrs(c.Instances))
	case c.Route.Writer == f.Addr:
		return refuse(RuleInUse, "forgetting %s is refused: it is the writer of cluster %s at epoch %d; switch over first",
			f.Addr, c.Name, c.Route.Epoch)
	case c.Route.Reads(f.Addr):
		return refuse(RuleInUse,
			"forgetting %s is refused: it serves reads of cluster %s at epoch %d; take it out of the route first", f.Addr,
			c.Name, c.Route.Epoch)
	case c.Intent != nil && (c.Intent.From == f.Addr || c.Intent.To == f.Addr):
		return refuse(RuleIntentOpen, "forgetting %s is refused: %s %s from %s to %s is open", f.Addr, c.Intent.Kind,
			c.Intent.ID, c.Intent.From, c.Intent.To)
	}
	c.Instances = slices.Concat(c.Instances[:i], c.Instances[i+1:])
	c.Incomplete = incompleteWithout(c.Incomplete, func(x failover.Incomplete) bool { return x.Primary == f.Addr })
	c.Servers = withoutAddr(c.Servers, f.Addr)
	// Clonings stay: the instance may return with incomplete data.
	c.Downtimes = without(c.Downtimes, f.Addr)
	s.Clusters[c.Name] = c
	s.note(e, changed(event.InstanceForgotten, c.Name, f.Addr, "", "Removed %s from %s.", f.Addr, c.Name))
	if len(c.Instances) == 0 && c.Route.Epoch == 0 {
		delete(s.Clusters, c.Name)
	}
	return Result{}
}

func (d *SetDowntime) apply(s *State, e entry) Result {
	action := "downtime of " + string(d.Downtime.Instance)
	c, refusal := s.cluster(d.Cluster, action)
	if refusal.Refused != "" {
		return refusal
	}
	if !c.knows(d.Downtime.Instance) {
		return refuse(RuleUnknown, "%s is refused: cluster %s does not know it; known are %s", action, c.Name,
			topology.JoinAddrs(c.Instances))
	}
	if !d.Downtime.Until.After(e.at) {
		return refuse(RuleCommand, "%s is refused: it would end at %s and now is %s", action,
			formatTime(d.Downtime.Until), formatTime(e.at))
	}
	kept, expired := unexpired(c.Name, c.Downtimes, e.at)
	kept = append(without(kept, d.Downtime.Instance), d.Downtime)
	slices.SortFunc(kept, func(a, b failover.Downtime) int { return compareAddr(a.Instance, b.Instance) })
	c.Downtimes = kept
	s.Clusters[c.Name] = c
	x := changed(event.DowntimeStarted, c.Name, d.Downtime.Instance, d.Downtime.By, "%s is in downtime until %s.",
		d.Downtime.Instance, formatTime(d.Downtime.Until))
	x.Details = map[string]string{"until": formatTime(d.Downtime.Until), "reason": d.Downtime.Reason}
	s.note(e, append(expired, x)...)
	return Result{}
}

func (d *EndDowntime) apply(s *State, e entry) Result {
	c, refusal := s.cluster(d.Cluster, "ending the downtime of "+string(d.Instance))
	if refusal.Refused != "" {
		return refusal
	}
	kept := without(c.Downtimes, d.Instance)
	if len(kept) == len(c.Downtimes) {
		return refuse(RuleDone, "ending the downtime of %s is refused: it has none in cluster %s", d.Instance, c.Name)
	}
	c.Downtimes = kept
	s.Clusters[c.Name] = c
	s.note(e, changed(event.DowntimeEnded, c.Name, d.Instance, "", "Ended the downtime of %s.", d.Instance))
	return Result{}
}

// without returns a copy of the list without the downtime of an instance, or nil if it is empty.
func without(list []failover.Downtime, a topology.Addr) []failover.Downtime {
	var kept []failover.Downtime
	for _, d := range list {
		if d.Instance != a {
			kept = append(kept, d)
		}
	}
	return kept
}
