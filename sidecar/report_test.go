package sidecar

import (
	"errors"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/consensus"
)

func TestALeaseIsGrantedOnlyAfterAQuorumRound(t *testing.T) {
	f := newFollower()
	f.routed(t)
	term := f.newTerm(1)
	f.SetTerm(term)
	beat := peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: 1, Started: time.Now(),
		Proxies: map[string]topology.Proxy{"main": {Node: "n2", Epoch: 3}}}
	reply, err := f.SubmitReport(t.Context(), beat)
	if err != nil || reply.Lease != f.Settings.Lease.TTL {
		t.Fatalf("a leader with a quorum grants %s, %v", reply.Lease, err)
	}
	left := term.Evidence.Leases.TimeUntilFenced("n2", f.Ports.Clock().Boot)

	f.raft.VerifyError = consensus.ErrNotLeader
	beat.Seq, beat.Proxies["main"] = 2, topology.Proxy{Node: "n2", Epoch: 4}
	reply, err = f.SubmitReport(t.Context(), beat)
	if !errors.Is(err, api.ErrNotLeader) || reply.Lease != 0 {
		t.Errorf("without a quorum it grants %s, %v", reply.Lease, err)
	}
	if now := term.Evidence.Leases.TimeUntilFenced("n2", f.Ports.Clock().Boot); now > left {
		t.Errorf("it counts a lease that it did not grant: %s left after %s", now, left)
	}
	if p := term.Evidence.Proxies("main", f.raft.State(), 0); p[1].Epoch != 4 {
		t.Errorf("what the report said was lost: epoch %d", p[1].Epoch)
	}
}

func TestAnOvertakenHeartbeatGetsNoLease(t *testing.T) {
	f := newFollower()
	f.routed(t)
	f.SetTerm(f.newTerm(1))
	beat := peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: 2, Started: time.Now()}
	if _, err := f.SubmitReport(t.Context(), beat); err != nil {
		t.Fatal(err)
	}
	beat.Seq = 1
	if reply, err := f.SubmitReport(t.Context(), beat); err == nil || reply.Lease != 0 {
		t.Errorf("it gets %s, %v", reply.Lease, err)
	}
}
