package failover

import (
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// decidingPart is the part of a GTID set that another server must have in order to have all of it.
// With gtid: last_executed that is the newest transaction of each domain, on MySQL the last one
// that the primary wrote.
func decidingPart(f *facts, st *topology.State, set gtid.Set) gtid.Set {
	switch {
	case f.Policy.GTID != policy.GTIDLastExecuted && st.GTIDStrict:
		return set.Heads() // in strict mode, the newest transactions include the earlier ones
	case f.Policy.GTID != policy.GTIDLastExecuted:
		return set
	case st.Flavor == "mysql" && f.Primary != nil && f.Primary.State != nil && f.Primary.State.ServerUUID != "":
		return keepOrigin(set, f.Primary.State).Last()
	default:
		return set.Last()
	}
}

// covers says that the GTID sets permit a replica to follow a source: the source has everything
// that the replica has executed, and still has the binary logs that the replica needs.
func (f *facts) covers(source, replica *topology.State) bool {
	switch f.Policy.GTID {
	case policy.GTIDDeclarative:
		return true
	case policy.GTIDLastExecuted:
		return source.Received().Contains(decidingPart(f, replica, replica.Executed))
	default:
		return source.Covers(replica) && lacksForever(f, source, replica).Empty()
	}
}

// lacksForever returns the transactions that a replica lacks and a source has purged, if the policy
// considers them.
func lacksForever(f *facts, source, replica *topology.State) gtid.Set {
	if f.Policy.GTID == policy.GTIDLastExecuted || f.Policy.GTID == policy.GTIDDeclarative {
		return gtid.Set{}
	}
	return notKept(source, replica)
}

// notKept returns the transactions that a replica lacks and a source has purged. MariaDB does not
// report which ones it has purged.
func notKept(source, replica *topology.State) gtid.Set {
	return source.Purged.Subtract(replica.Received())
}

// toleratesErrant says that errant transactions do not forbid a promotion.
func toleratesErrant(f *facts, q criteria) bool {
	return f.Policy.Errant == policy.ErrantTolerate || q.forced || f.Policy.GTID == policy.GTIDLastExecuted ||
		f.Policy.GTID == policy.GTIDDeclarative
}
