package assess

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
)

// In observe mode another tool controls the cluster. Remora monitors it, follows the changes of its
// primary, and changes nothing on servers, proxies and external stores.

// RefuseObserved is the refusal to change a cluster in observe mode.
func (c *Cluster) RefuseObserved() model.Refusal {
	return *model.RefuseServer(c.PrimaryAddr, "observed", "cluster %s is in observe mode", c.Snapshot.Cluster).
		Advising("stop the other failover tool, then run `remora cluster manage %s`", c.Snapshot.Cluster).
		Proposing(advice.UseOtherTool.Now())
}

// WasManaged reports whether a proxy shows that Remora has routed an observed cluster with a former
// ledger.
func (c *Cluster) WasManaged() bool {
	return slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return p.WasManaged })
}

// RefuseInactive returns the reason why Remora does nothing on its own in this cluster; nil if it
// may. A recovery that has started is always completed.
func (c *Cluster) RefuseInactive() *model.Refusal {
	p := c.Paused
	if c.Observed {
		r := c.RefuseObserved()
		return &r
	}
	if c.Intent != nil || !p.Lasts(c.Snapshot.TakenAt) {
		return nil
	}
	resume := p.Resume(c.Snapshot.Cluster)
	ofFleet := slices.ContainsFunc(p.All(), func(p *model.Paused) bool { return p.Fleet })
	change, command := "", resume
	switch {
	case !c.IsDead(c.PrimaryAddr): // `remora failover` would replace a primary that works
		change = fmt.Sprintf("when the maintenance is finished, run `%s`", resume)
	case ofFleet:
		command = fmt.Sprintf("remora failover %s", c.Snapshot.Cluster)
		change = fmt.Sprintf("run `remora failover %s` to fail over now. Alternatively, end the pause with `%s`, "+
			"which also resumes all other clusters", c.Snapshot.Cluster, resume)
	default:
		change = fmt.Sprintf("run `%s` to end the pause, or run `remora failover %s` to fail over now", resume, c.Snapshot.Cluster)
	}
	return &model.Refusal{
		Rule: "paused", Subject: c.PrimaryAddr, Message: fmt.Sprintf("%s is %s", p.Subject(c.Snapshot.Cluster), p),
		Overridable: true, Remedy: change, Command: command,
		Action: new(advice.Resume.Now().Using(p.Resume(c.Snapshot.Cluster))),
	}
}
