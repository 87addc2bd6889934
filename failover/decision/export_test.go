package decision

import (
	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// DrawIncompleteCase returns a random case in which some servers were never read, as after a change
// of the leader.
func DrawIncompleteCase(t *rapid.T) *failover.Case {
	b := drawCase(t)
	if b.c.Request = nil; drawn(t, "is healthy", false, true) {
		b = primary("a").replica("b").replica("c").serving("b").semiSync(drawn(t, "acknowledgements", 1, 2))
	}
	if drawn(t, "recovers", false, false, true) {
		b.commit()
	}
	for n := range b.c.Snapshot.Instances {
		if i := &b.c.Snapshot.Instances[n]; drawn(t, string(i.Addr)+" is unread", false, false, false, false, true) {
			i.State, i.Reach = nil, drawn(t, "its reach", topology.Down, topology.Unclear)
		} else if i.State.Source() != nil && drawn(t, string(i.Addr)+" has failed", false, false, false, true) {
			source(i).SQL, source(i).SQLErrno, source(i).SQLError = topology.ThreadNo, 1062, "Duplicate entry"
		}
	}
	return &b.c
}

// WithReplicaX returns a healthy case with one more replica, x:3306, after a change of its reading.
func WithReplicaX(change func(*topology.State)) *failover.Case {
	ownHost := with(func(st *topology.State) { st.Machine = "x" })
	return &primary("a").replica("b").replica("x", ownHost, with(change)).c
}
