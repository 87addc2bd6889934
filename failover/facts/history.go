package facts

import (
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// decidingPart is the part of a GTID set that another server must have in order to have all of it.
// With gtid: last_executed that is the newest transaction of each domain, on MySQL the last one
// that the primary wrote.
func decidingPart(f *Facts, st *topology.State, set gtid.Set) gtid.Set {
	switch {
	case f.Policy.GTID != policy.GTIDLastExecuted && st.GTIDStrict:
		return set.Heads() // in strict mode, the newest transactions include the earlier ones
	case f.Policy.GTID != policy.GTIDLastExecuted:
		return set
	case st.Flavor == "mysql" && f.Primary != nil && f.Primary.State != nil && f.Primary.State.ServerUUID != "":
		return KeepOrigin(set, f.Primary.State).Last()
	default:
		return set.Last()
	}
}

// LacksForever returns the transactions that a replica lacks and a source has purged, if the policy
// considers them.
func LacksForever(f *Facts, source, replica *topology.State) gtid.Set {
	if f.Policy.GTID == policy.GTIDLastExecuted || f.Policy.GTID == policy.GTIDDeclarative {
		return gtid.Set{}
	}
	return failover.NotKept(source, replica)
}
