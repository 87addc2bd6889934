package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// decideOperatorsChoice completes the failover that an operator has made while there was no leader.
func decideOperatorsChoice(c *assess.Cluster, o *topology.Override) model.Decision {
	in := &model.Intent{
		ID: diagnosis.NewID(c), Cluster: c.Snapshot.Cluster, Kind: model.KindFailover, From: c.PrimaryAddr,
		To: o.Primary, Reason: fmt.Sprintf("%s while there was no leader", o.String()), At: c.Snapshot.TakenAt, Chosen: true,
		By: o.By, Waived: model.Waived{model.AllRules}, Guarantee: model.Guarantee{Reason: o.String()},
		Failure: model.Failure{ChosenWithoutLeader: true},
		Origin: model.Origin{Replicas: diagnosis.ReplicaAddrs(c, c.PrimaryAddr), Positions: !c.UsesGTID,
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
