package sidecar

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/test/fake"
)

func TestAStatementIsSentOnlyOnAYoungQuorumRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		raft := fake.NewRaft("n1")
		may := ConfirmLeadership(&Ports{Consensus: raft, Clock: lease.GoClock()})
		depose := func(err error) {
			raft.Mu.Lock()
			defer raft.Mu.Unlock()
			raft.VerifyError = err
		}
		lost := errors.New("lost")
		depose(lost)
		if err := may(context.Background()); !errors.Is(err, lost) {
			t.Errorf("the first one, without a round: %v", err)
		}
		depose(nil)
		if err := may(context.Background()); err != nil {
			t.Errorf("with a round: %v", err)
		}
		depose(lost)
		<-time.After(quorumAge / 2)
		if err := may(context.Background()); err != nil {
			t.Errorf("within its age: %v", err)
		}
		<-time.After(quorumAge / 2)
		if err := may(context.Background()); !errors.Is(err, lost) {
			t.Errorf("after its age: %v", err)
		}
	})
}

func TestWhichServersAreAdmitted(t *testing.T) {
	f := newFollower()
	f.routed(t)
	f.raft.MustApply(t, ledger.Command{Identify: &ledger.Identify{Cluster: "main",
		Servers: []failover.Record{{Addr: fake.A, Identity: topology.Identity{ServerID: 1, Machine: "m"}}}}})
	admits := CheckIdentity(&f.ports, "main")
	tests := []struct {
		at      topology.Addr
		id      string
		refusal string
	}{
		{fake.A, "1", ""},
		{fake.A, "", ""},
		{fake.A, "2", "the server at a:3306 is not the one that Remora expected: its ID is 2 instead of 1"},
		{fake.B, "2", ""}, // its identity is not recorded yet
		{fake.B, "1", "b:3306 has the same ID as primary a:3306"},
	}
	for _, tt := range tests {
		if err := admits(tt.at, tt.id); (err == nil) != (tt.refusal == "") || err != nil &&
			!strings.HasPrefix(err.Error(), tt.refusal) {
			t.Errorf("%s with ID %q: %v, want %q", tt.at, tt.id, err, tt.refusal)
		}
	}
}
