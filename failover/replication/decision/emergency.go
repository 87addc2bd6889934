package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
)

// decideOperatorsChoice completes the failover that an operator has made while there was no leader.
func decideOperatorsChoice(c *assess.Cluster, o *topology.Override) model.Decision {
	in := &model.Intent{
		ID: newID(c), Cluster: c.Snapshot.Cluster, Kind: model.KindFailover, From: c.PrimaryAddr,
		To: o.Primary, Reason: fmt.Sprintf("%s while there was no leader", o.String()), At: c.Snapshot.TakenAt, Chosen: true,
		By: o.By, Waived: model.Waived{model.AllRules}, Guarantee: model.Guarantee{Reason: o.String()},
		Failure: model.Failure{ChosenWithoutLeader: true},
		Origin: model.Origin{Replicas: assess.Addrs(c.ReplicasOf(c.PrimaryAddr)), Positions: !c.UsesGTID,
			Settings: manualSettings(c)},
	}
	return model.Decision{Intent: in, Message: fmt.Sprintf("%s: %s; completing that failover", in.Cluster, in.Reason)}
}

// OverrideToRecord returns an override that can end now, so that its proxy gets the route again;
// nil if there is none. A proxy that is open for the only writable server keeps its override
// until that server is the primary of the route. Overrides that are recorded already are skipped.
// Of the others, the one after the node `previous` comes first, so that no node can delay another.
func OverrideToRecord(c *assess.Cluster, previous string,
	isRecorded func(*topology.Override) bool) *topology.Override {
	var first *topology.Override
	for _, p := range c.Snapshot.Proxies {
		o := p.Override
		if o == nil || c.Snapshot.Route.Epoch == 0 || isRecorded(o) || !canEnd(c, o) {
			continue
		}
		switch {
		case o.Node > previous:
			return o
		case first == nil:
			first = o
		}
	}
	return first
}

func canEnd(c *assess.Cluster, o *topology.Override) bool {
	primary := c.Resolve(o.Primary)
	isRouted := c.Intent == nil && primary == c.PrimaryAddr
	if o.Mode != topology.Open || c.Observed || isRouted {
		return true
	}
	isUnread := func(a topology.Addr) bool {
		s := c.Server(a)
		return s != nil && (s.Reach == topology.Unclear || s.Reach == topology.Partial)
	}
	return primary != c.OnlyWritable() && !slices.ContainsFunc([]topology.Addr{primary, c.PrimaryAddr}, isUnread)
}

// CheckPrimary returns the reason why a proxy must not be opened for a server, and what else an
// operator should know. Without a leader, only what this host can read is checked.
func CheckPrimary(c *assess.Cluster, primary topology.Addr) (refusal *reason.Reason, warnings []string) {
	s := &c.Snapshot
	server, writable := c.Server(primary), c.WritableServers()
	switch {
	case server == nil:
		return reason.Newf("%s is not a server of cluster %s (servers: %s)", primary, s.Cluster,
			topology.JoinAddrs(assess.Addrs(c.Servers))), nil
	case !server.Fresh():
		return reason.Newf("%s cannot be queried from this host", primary), nil
	case !server.IsOpen():
		return reason.Newf("%s is read-only; to promote a replica manually, see docs/on-call/emergency.md", primary), nil
	case len(writable) > 1:
		return reason.Newf("more than one server is writable (%s); first run `SET GLOBAL read_only=1` on all of "+
			"them except %s",
			topology.JoinAddrs(writable), primary), nil
	case c.Server(c.SourceOf(primary)) != nil && !c.ReplicatesFrom(c.SourceOf(primary), primary):
		return reason.Newf("%s still replicates from %s; first run `STOP REPLICA; RESET REPLICA ALL` on %s",
			primary, c.SourceOf(primary), primary), nil
	}
	if last := s.Route.Writer; last != "" && last != primary {
		warnings = append(warnings, fmt.Sprintf("The last primary known to this node is %s.", last))
	}
	for _, other := range c.Servers {
		if words := describeRisk(c, other, server); words != nil {
			warnings = append(warnings, words.String())
		}
	}
	return nil, warnings
}

// describeRisk returns the reason why another server may have, or may get, writes that the primary
// lacks.
func describeRisk(c *assess.Cluster, other, primary *assess.Server) *reason.Reason {
	switch {
	case other == primary:
		return nil
	case !other.Fresh():
		return reason.Newf("%s cannot be queried from this host. Make sure that the server is stopped or "+
			"read-only.", other.Addr)
	case c.ReplicatesFrom(other.Addr, primary.Addr):
		return nil
	case !other.Below(primary).IsContained():
		return reason.Newf("%s has transactions that %s lacks: %s.", other.Addr, primary.Addr,
			assess.ClipSet(other.Below(primary).Extra()))
	}
	return reason.Newf("%s does not replicate from %s.", other.Addr, primary.Addr)
}

// DirectRoute returns a route for a proxy whose sidecar has stored none.
func DirectRoute(c *assess.Cluster, primary topology.Addr) topology.Route {
	route := routing.RouteTo(c.With(func(x *model.Input) { x.Snapshot.Route.Writer = primary }), primary)
	route.Rows = routing.RowsOf(&c.Snapshot, nil)
	return route
}
