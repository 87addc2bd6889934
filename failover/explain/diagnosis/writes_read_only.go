package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
)

// unblockPrimary proposes what lets Remora change the read-only primary itself.
func unblockPrimary(c *assess.Cluster) (list []advice.Action) {
	switch no := c.RefuseInactive(); {
	case no != nil && (c.Observed || guard.RefuseWritable(c, guard.Repair) == nil):
		list = append(list, actionOf(*no))
	case c.Downtime(c.PrimaryAddr) != nil:
		list = append(list, advice.EndDowntime.On(c.PrimaryAddr))
	case c.HasSourceAgain() && no == nil:
		list = append(list, awaitRepair(c, c.PrimaryAddr,
			advice.Wait.Now().Saying("Remora is removing the old source of %s", c.PrimaryAddr)))
	case c.Primary.IsReplica() && !c.Primary.MultiSource() && c.WhyOthersKeepItReadOnly() == nil:
		list = append(list, advice.RemoveSource.On(c.PrimaryAddr).Running("STOP REPLICA; RESET REPLICA ALL").
			Saying("do this only if it should no longer replicate from %s", c.SourceOf(c.PrimaryAddr)))
	}
	return list
}

// manualOpening proposes what to do about a primary that Remora leaves read-only.
func manualOpening(c *assess.Cluster) []advice.Action {
	const opens = "Remora then makes the primary writable"
	list := unblockPrimary(c)
	for _, s := range c.Others() {
		switch {
		case s.Reach == topology.Down && (!s.WasRead() || c.HasMore(s) != nil):
			a := restoreServer(c, s)
			if a.Kind == advice.StartServer {
				a = a.Saying("it may have transactions that the primary lacks")
			}
			list = append(list, a)
		case s.Reach == topology.Down:
			continue
		case !s.Fresh():
			list = append(list, findUnreachable(s.Addr))
		case s.IsWritableOrTop() && s.IsReplica() && !c.Policy.Repair.WritableReplica:
			list = append(list, advice.SetReadOnly.On(s.Addr).Running("SET GLOBAL read_only=1").Saying(opens))
		case s.IsWritableOrTop() && !c.Observed:
			return append(list, awaitRepair(c, s.Addr, advice.Wait.Now().Saying("Remora is making %s read-only", s.Addr)))
		}
	}
	list = append(list, advice.SetWritable.On(c.PrimaryAddr))
	if c.WhyOthersKeepItReadOnly() != nil && !c.HasOnlyErrantAhead() {
		list = append(list, failoverActions(c)...) // it keeps what a replica has
	}
	return append(list, advice.ForceWritable.On(c.PrimaryAddr))
}
