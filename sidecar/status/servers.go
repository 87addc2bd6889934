package status

import (
	"errors"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// ServersOf returns the status of each server of an input.
func ServersOf(c *model.Input, route topology.Route, now time.Time) (list []api.ServerStatus) {
	assessed := assess.Of(c)
	for _, inst := range c.Snapshot.Servers {
		is := OfServer(inst, route, now)
		is.ServesReads, is.Lag = diagnosis.GetsReads(assessed, inst.Addr), assessed.LagOf(&inst)
		is.Acknowledges = assessed.Primary.Fresh() && assessed.Primary.Commits.Wait &&
			slices.Contains(assess.Addrs(assessed.Acknowledgers(route.Writer)), inst.Addr)
		if inst.Reach == topology.Down && !assessed.IsDead(inst.Addr) { // a replica receives from it
			is.Reach = topology.Stuck
		}
		is.Silence = assessed.Server(inst.Addr).SilentFor()
		is.Unapplied, is.IsDraining = inst.State.Unapplied(), assessed.IsBeingDrained(inst.Addr)
		list = append(list, is)
	}
	return list
}

// OfServer returns what a reading and the route say about a server.
func OfServer(inst topology.Server, route topology.Route, now time.Time) api.ServerStatus {
	is := api.ServerStatus{
		Addr: inst.Addr, Reach: inst.Reach, Role: "unknown", Observers: watchersOf(inst.Views, now),
	}
	isReplaced := slices.ContainsFunc(inst.Views, func(v topology.View) bool { return v.Reach == topology.Replaced })
	if inst.AcceptsLogins() || (inst.Reach == topology.Down && isReplaced) {
		is.Reach = topology.Stuck
	}
	if inst.Addr == route.Writer {
		is.Role = "primary"
	}
	state := inst.State
	if state == nil {
		return is
	}
	is.ReadOnly, is.Version, is.Executed = !state.Writable(), state.Version, state.Executed.String()
	is.ReadingAge = since(inst.ReadAt, now)
	src := state.Source()
	if is.Role != "primary" {
		if src != nil {
			is.Role = "replica"
		} else if route.Writer != "" { // otherwise it may be the primary
			is.Role = "detached"
		}
	}
	if src != nil {
		is.Source, is.IO, is.SQL = src.Addr, src.IO, src.SQL
	}
	return is
}

// watchersOf returns the sidecars with fresh views of a server. The views are sorted already.
func watchersOf(views []topology.View, now time.Time) []api.Observer {
	list := []api.Observer{}
	for _, v := range views {
		if v.Reach != topology.Unknown {
			list = append(list, api.Observer{Node: v.Observer, Age: *since(v.At, now), Reach: v.Reach})
		}
	}
	return list
}

func since(then, now time.Time) *topology.Duration {
	ago := topology.Duration(max(0, now.Sub(then).Round(time.Millisecond)))
	return &ago
}

// seen returns the servers of a cluster as this node alone sees them.
func (s *Reporter) seen(cluster string, now time.Time) []topology.Server {
	known, detection := s.Local.Servers(cluster), s.Specs().Clusters[cluster].Policy.Detection
	return topology.Merge(now, known, []string{s.Settings.Node}, s.Observer.Views(known),
		topology.MergeOptions{Fresh: detection.MaxAge, Timeouts: detection.FailureThreshold})
}

// Topology returns the combined views of all sidecars if this node is the leader. On a follower it
// returns only the node's own views, and alone is true.
func (s *Reporter) Topology(cluster string) (snapshot topology.Snapshot, alone bool, err error) {
	d, err := s.Controller(cluster)
	if errors.Is(err, api.ErrNotLeader) {
		now, cl := time.Now(), s.Ports.Consensus.LastKnown().Clusters[cluster]
		route := cl.Route
		route.Cluster, route.Servers = cluster, cl.Servers
		return topology.Snapshot{Cluster: cluster, TakenAt: now, Observers: []string{s.Settings.Node}, Route: route,
			Servers: s.seen(cluster, now)}, true, nil
	}
	if err != nil {
		return snapshot, false, err
	}
	return d.InputOf(nil).Snapshot, false, nil
}

// describeProperties adds to the status of a server what the policy and the ledger say about it.
func describeProperties(is *api.ServerStatus, p *policy.Policy, cl *ledger.Cluster, now time.Time) {
	server, stored := p.Server(is.Addr), cl.PropertiesOf(is.Addr)
	is.DataCenter, is.Region, is.Alias, is.Tags = server.DataCenter, server.Region, server.Alias, stored.Tags
	if server.Promotion != policy.Neutral {
		is.Promotion = server.Promotion
	}
	if stored.PromotionUntil.After(now) && stored.Promotion == server.Promotion {
		is.PromotionUntil = stored.PromotionUntil
	}
	if m := cl.Records.Of(is.Addr).Manual; m.IsSuspended() {
		is.Hold = m.Action
	}
}
