package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/member"
)

// Reporter describes the fleet as this node knows it.
type Reporter struct {
	*member.Member
	// Notices returns what an operator must correct on this node.
	Notices func() []string

	commits commitWatch
	views   clusterViews
}

// Status returns what this node knows. The leader knows everything that was reported. A follower
// knows the ledger, itself and its own views of the servers, but nothing about other nodes. With
// names, the status has only these clusters.
func (s *Reporter) Status(clusters ...string) api.Status {
	stats := s.Ports.Consensus.Stats()
	state := s.Ports.Consensus.LastKnown()
	st := api.Status{
		Node: s.Settings.Node, Version: s.Version, Leader: stats.Leader, Term: stats.Term, Index: state.Index, TakenAt: time.Now(),
		Format:      state.Version,
		FeaturesOff: xslices.Map(ledger.FeaturesOff(state.Version), func(f ledger.Feature) string { return f.Title }),
	}
	t, nodes := s.Leading(), s.Voters()
	if t == nil && st.Leader == s.Settings.Node { // it has won an election, but cannot commit yet
		st.Leader = ""
	}
	if t != nil {
		nodes, st.Agents = t.NotableNodes()
	} else if !slices.ContainsFunc(nodes, func(n ledger.Node) bool { return n.Name == s.Settings.Node }) { // it was removed
		nodes = append(nodes, ledger.Node{Name: s.Settings.Node, API: s.Settings.Self().API, Proxy: s.Ports.Proxy != nil})
	}
	for i := range nodes {
		n := &nodes[i]
		// it has never reported, and voters are named after pods
		if n.TTL == 0 && s.Settings.Pod == s.Settings.Pod.Sibling(s.Settings.Node) {
			n.Pod = s.Settings.Pod.Sibling(n.Name)
		}
		ns := leader.NodeStatusOf(n)
		switch {
		case t != nil:
			var proxies map[string]topology.Proxy
			ns, proxies = t.DescribeNode(n)
			DescribeProxies(&ns, proxies)
		case n.Name == s.Settings.Node:
			s.describeSelf(&ns, stats.Leader)
		}
		st.Nodes = append(st.Nodes, ns)
	}
	names := xslices.Filter(s.Specs().Names(), func(name string) bool {
		return len(clusters) == 0 || slices.Contains(clusters, name)
	})
	answers := make([]*model.Availability, len(names))
	for i, name := range names {
		c := s.clusterStatus(name, state.Clusters[name], t)
		st.Clusters, answers[i] = append(st.Clusters, c), &c.Availability
	}
	st.Availability = model.FleetAvailability(answers)
	return st
}

// Cluster returns the status of one cluster.
func (s *Reporter) Cluster(name string) (c api.ClusterStatus, err error) {
	if _, err := s.Controller(name); err != nil && !errors.Is(err, api.ErrNotLeader) {
		return c, err
	}
	return s.clusterDetails(name, s.Leading()), nil
}

// clusterDetails returns the status of a cluster with what is too much for the status of thousands.
func (s *Reporter) clusterDetails(name string, t *leader.Term) api.ClusterStatus {
	cs := s.clusterStatus(name, s.Ports.Consensus.LastKnown().Clusters[name], t)
	if ctl := member.ControllerOf(t, name); ctl != nil {
		cs.Proxies = ctl.InputOf(nil).Snapshot.Proxies
		if cs.Recovery != nil {
			cs.Plan = ctl.LastExamination().Plan
		}
	}
	return cs
}

// Fleet returns the overview of all clusters. A follower does not know whether clients can write.
func (s *Reporter) Fleet(ctx context.Context) api.Fleet {
	if t := s.Leading(); t != nil {
		return t.Overview.Fleet(ctx)
	}
	st := s.Status()
	f := api.Fleet{Node: st.Node, Leader: st.Leader, Term: st.Term, TakenAt: st.TakenAt, Availability: st.Availability,
		Nodes: st.Nodes}
	for i := range f.Nodes {
		n, modes := &f.Nodes[i], slices.Collect(maps.Values(f.Nodes[i].WriterModes))
		n.AppliedEpochs, n.WriterModes, n.ProxyState = nil, nil, api.ProxyUnknown
		if len(modes) > 0 {
			n.ProxyState = api.ProxyOpen
		}
		if slices.ContainsFunc(modes, func(m topology.Mode) bool { return m != topology.Open }) {
			n.ProxyState = api.ProxyFenced
		}
	}
	for i := range st.Clusters {
		c := &st.Clusters[i]
		f.Clusters = append(f.Clusters, api.ClusterRow{
			Name: c.Name, State: c.State, Primary: c.Primary, DataCenter: s.dataCenterOf(c.Name, c.Primary), Epoch: c.Epoch,
			Last: api.Last(c.Last), Summary: "Not known", Paused: c.Paused, Observed: c.Observed,
			Readiness: api.ShortReadiness{Level: c.Readiness.Level, Message: c.Readiness.Message},
			Availability: api.ShortAvailability{Possible: c.Availability.Possible, Headline: c.Availability.Headline,
				Cause: c.Availability.Cause},
		})
	}
	return f
}

// describeSelf fills the status of a follower from its own data.
func (s *Reporter) describeSelf(ns *api.NodeStatus, leader string) {
	ns.Role, ns.Version, ns.Format = "follower", s.Version, ledger.Version
	if leader == "" {
		ns.Role = "candidate"
	}
	ns.Problems, ns.Notices = s.Troubles(), s.Notices()
	left := topology.Duration(max(0, s.Lease.Left()).Round(time.Millisecond))
	ns.Lease, ns.Leased = &left, left > 0
	DescribeProxies(ns, s.Local.States.All())
}

// DescribeProxies adds the state of its proxy, by cluster, to the status of a node.
func DescribeProxies(ns *api.NodeStatus, proxies map[string]topology.Proxy) {
	for _, cluster := range slices.Sorted(maps.Keys(proxies)) {
		p := proxies[cluster]
		if ns.AppliedEpochs == nil {
			ns.AppliedEpochs, ns.WriterModes = map[string]uint64{}, map[string]topology.Mode{}
		}
		ns.AppliedEpochs[cluster] = p.Epoch
		if p.Mode != "" && !p.Hung && !p.ProcessEnded {
			ns.WriterModes[cluster] = p.Mode
		}
		if p.Version != "" {
			ns.ProxyVersion = p.Version
		}
		ns.ProxyFault = cmp.Or(ns.ProxyFault, p.Fault())
		if p.Error != "" {
			ns.Problems = append(ns.Problems, cluster+": "+p.Error)
		}
	}
}

func (s *Reporter) clusterStatus(name string, cl ledger.Cluster, t *leader.Term) api.ClusterStatus {
	desired, now, state := cl.Desired(), time.Now(), s.Ports.Consensus.LastKnown()
	cs := api.ClusterStatus{
		Name: name, Epoch: desired.Epoch, Primary: desired.Writer, Mode: desired.Mode,
		Recovery: s.openRecovery(name, cl).WithoutHookTexts(),
		Findings: []model.Finding{}, FailoverBlockers: []model.Refusal{},
		Failover:   s.Specs().Clusters[name].Policy.Failover,
		Durability: s.Specs().Clusters[name].Policy.Durability, Last: lastRecovery(cl), Downtimes: running(cl.Downtimes, now),
		Observed: s.Specs().Observes(state, name), Paused: state.PauseOf(name).Current(now),
		Operations: cl.Operations.Notable(now),
	}
	var warnings []string
	c := model.Input{Snapshot: topology.Snapshot{Route: cl.Route}}
	if ctl := member.ControllerOf(t, name); ctl == nil {
		cs.State, cs.Readiness = model.StateUnknown, model.NewReadiness(model.ReadinessUnknown,
			"only the leader knows")
		if stored := s.Local.Acknowledged.Route(name); stored.Epoch > cs.Epoch { // the ledger is not loaded yet
			cs.Epoch, cs.Primary, cs.Mode, cs.Observed = stored.Epoch, stored.Writer, stored.Mode,
				stored.Mode == topology.Observed
			cl.Route, c.Snapshot.Route = stored, stored
		}
		c.Snapshot.Servers = s.seen(name, now)
		c.Snapshot.TakenAt, c.Policy, c.ObservedWriter.Commits = now, s.Specs().Clusters[name].Policy, s.commits.of(name)
		cs.PrimaryWrites = diagnosis.LocalWrites(assess.Of(&c))
		cs.PrimaryWrites.Actions = advice.Describe(name, "", cs.PrimaryWrites.Actions...)
		cs.Writes = s.writesWithoutLeader(&cs)
		if t != nil {
			cs.Writes = model.Writes{Possible: model.WritesUnknown,
				Cause: "The cluster was just added or removed."}.At(now)
		}
		cs.Message = name + ": " + cs.Writes.Cause
		cs.Next = model.NextStep{Cause: cs.Writes.Cause, Actions: cs.Writes.Actions}
	} else {
		c = ctl.WithMeasurements(ctl.InputOf(nil))
		cs.Operations = ctl.Operations().Notable(now)
		warnings = ShowExamination(&cs, &c, new(ctl.ExaminationFor(c)), now)
	}
	var open *model.Intent
	if cs.Recovery != nil {
		open = &cs.Recovery.Intent
	}
	cs.Availability = model.AvailabilityOf(name, cs.Writes, cs.Activity, open)
	cs.Availability.Work = cs.Next.Work
	cs.Availability.Warnings, cs.Availability.Losses = warnings, cs.Next.Losses
	cs.Availability.AddNews(cs.Last, now)
	if x := state.Events.LastReverted(name, now.Add(-model.NewsTime)); x != nil {
		cs.Availability.Reverted = fmt.Sprintf("%s ago: %s", phrase.Duration(now.Sub(x.At).Truncate(time.Second)), x.Message)
	}
	if t == nil {
		cs.Availability.Headline, cs.Availability.HasNoLeader = "No leader, so no failover is possible", true
	}
	rules := s.Specs().Clusters[name].Policy.WithProperties(cl.Properties, now)
	cs.Servers = ServersOf(&c, cl.Route, now)
	cs.Availability.HasNoReader = t != nil && cs.State != model.StateUnknown && diagnosis.HasNoReader(assess.Of(&c))
	for n := range cs.Servers {
		describeProperties(&cs.Servers[n], &rules, &cl, now)
	}
	return cs
}

// ShowExamination copies the leader's verdict to a status, and returns its warnings.
func ShowExamination(cs *api.ClusterStatus, c *model.Input, v *model.Examination, now time.Time) []string {
	cs.Message, cs.Refusals, cs.Activity = v.Decision.Message, v.Decision.Refusals, v.Decision.Activity
	cs.Findings, cs.Next = append(cs.Findings, v.Findings...), v.Next
	cs.State, cs.Writes, cs.FailoverBlockers = v.State, v.Writes, append(cs.FailoverBlockers, v.Blockers...)
	if c.Heartbeats.CommittedAt.IsZero() { // only a report that hangs starts a new cycle in a large fleet
		cs.Writes = v.Writes.At(now)
	}
	cs.Downtimes, cs.Readiness, cs.Site = running(c.Downtime, now), v.Readiness, v.Site
	cs.AloneSince, cs.Return = v.AloneSince, v.Return
	cs.Paused, cs.Suppressed = c.Paused.Current(now), v.Suppressed.Actions()
	return v.Warnings
}

// dataCenterOf returns the data center that the policy of a cluster names for a server.
func (s *Reporter) dataCenterOf(cluster string, a topology.Addr) string {
	policy := s.Ports.Consensus.LastKnown().PolicyOf(cluster, time.Now())
	return policy.Server(a).DataCenter
}

// running returns the downtimes that have not ended.
func running(list []model.Downtime, now time.Time) []model.Downtime {
	return slices.DeleteFunc(append([]model.Downtime{}, list...),
		func(d model.Downtime) bool { return !d.Lasts(now) })
}
