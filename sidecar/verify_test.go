package sidecar

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

func TestWhichServersAreAdmitted(t *testing.T) {
	f := newFollower()
	f.routed(t)
	f.raft.MustApply(t, ledger.Command{Identify: &ledger.Identify{Cluster: "main",
		Servers: []model.Record{{Addr: fake.A, Identity: topology.Identity{ServerID: 1, Machine: "m"}}}}})
	admits := CheckIdentity(&f.Ports, "main")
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
		if err := admits(tt.at, tt.id); (err == nil) != (tt.refusal == "") || (err != nil &&
			!strings.HasPrefix(err.Error(), tt.refusal)) {
			t.Errorf("%s with ID %q: %v, want %q", tt.at, tt.id, err, tt.refusal)
		}
	}
}
