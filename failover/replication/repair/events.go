package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// disableEvents is for the events that a recovery has left, and for an old primary that became
// read-only by its restart. The account of an event may write in spite of read_only.
func disableEvents(c *assess.Cluster, i *assess.Server) (model.Step, bool) {
	isAlone := i != c.Primary && i.RefusesChanges() && !i.IsReplica()
	isDue := c.EventsLeft(i).ToDisable || (isAlone && i.Events != nil && i.Events.Enabled)
	return model.Step{Kind: model.DisableEvents, Target: i.Addr,
			Reason: fmt.Sprintf("scheduled events are enabled on %s, which does not take the writes", i.Addr)},
		isDue && c.Downtime(i.Addr) == nil
}

// primaryEvents continues the work for which a promotion or a switch of sites had no time.
func primaryEvents(c *assess.Cluster) (model.Step, bool) {
	switch c.Site.State {
	case model.SiteStandby:
		return disableEvents(c, c.Primary)
	case model.SiteActive, "":
		return enableEvents(c)
	default: // clients wait for a switch
		return model.Step{}, false
	}
}

func enableEvents(c *assess.Cluster) (model.Step, bool) {
	if c.EventsLeft(c.Primary).ToEnable == 0 {
		return model.Step{}, false
	}
	due := c.Primary.Record.EventsDue
	return model.Step{Kind: model.EnableEvents, Target: c.PrimaryAddr, Events: c.EventsBefore(due),
			EventsOf: due.From, Reason: fmt.Sprintf("scheduled events are still disabled on primary %s", c.PrimaryAddr)},
		!awaitsEventsOf(c, due.From)
}

// awaitsEventsOf reports whether a server has become read-only, and its events are being listed.
func awaitsEventsOf(c *assess.Cluster, a topology.Addr) bool {
	i := c.Server(a)
	if !i.Fresh() || i.TakesChanges() || i.EventsError+i.Unread != "" {
		return false
	}
	return i.Events == nil || !i.Events.ReadOnly
}
