package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
)

// disableEvents is for the events that a recovery has left, and for an old primary that became
// read-only by its restart. The account of an event may write in spite of read_only.
func disableEvents(c *assess.Cluster, i *assess.Server) (failover.Step, bool) {
	isAlone := i != c.Primary && i.RefusesChanges() && !i.IsReplica()
	isDue := c.EventsLeft(i).ToDisable || (isAlone && i.Events != nil && i.Events.Enabled)
	return failover.Step{Act: failover.DisableEvents, Target: i.Addr,
			Reason: fmt.Sprintf("scheduled events are enabled on %s, which does not take the writes", i.Addr)},
		isDue && c.Downtime(i.Addr) == nil
}

// primaryEvents continues the work for which a promotion or a switch of sites had no time.
func primaryEvents(c *assess.Cluster) (failover.Step, bool) {
	switch c.Site.State {
	case failover.SiteStandby:
		return disableEvents(c, c.Primary)
	case failover.SiteActive, "":
		return enableEvents(c)
	default: // clients wait for a switch
		return failover.Step{}, false
	}
}

func enableEvents(c *assess.Cluster) (failover.Step, bool) {
	if c.EventsLeft(c.Primary).ToEnable == 0 {
		return failover.Step{}, false
	}
	due := c.Primary.Record.EventsDue
	return failover.Step{Act: failover.EnableEvents, Target: c.PrimaryAddr, Events: c.EventsBefore(due),
			EventsOf: due.From, Reason: fmt.Sprintf("scheduled events are still disabled on primary %s", c.PrimaryAddr)},
		!c.AwaitsEventsOf(due.From)
}
