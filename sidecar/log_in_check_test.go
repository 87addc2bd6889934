package sidecar

import (
	"context"
	"slices"
	"testing"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/doctor"
	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestWhoIsSentPasswords(t *testing.T) {
	cfg := config.Config{Clusters: map[string]config.Cluster{"main": {Seeds: []topology.Addr{"seed:3306"}}}}
	state := ledger.NewState()
	state.Specs = &ledger.Specs{Clusters: map[string]config.Cluster{"main": {Seeds: []topology.Addr{"applied:3306"}}}}
	state.Clusters["main"] = ledger.Cluster{
		Route: topology.Route{Writer: "writer:3306"}, Intent: &failover.Intent{From: "from:3306", To: "to:3306"},
		Recoveries: []failover.Recovery{{Intent: failover.Intent{From: "former:3306"}}},
	}
	for a, want := range map[topology.Addr]bool{
		"seed:3306": true, "writer:3306": true, "from:3306": true, "former:3306": true, "found:3306": false, "to:3306": false,
		"applied:3306": true,
	} {
		if got := getsPasswords(&cfg, "main", state, a); got != want {
			t.Errorf("%s: %t", a, got)
		}
	}
	cfg.Discovery.Allow = []string{"found"}
	if getsPasswords(&cfg, "main", state, "applied:3306") {
		t.Error("a seed from the API gets passwords, although discovery.allow excludes it")
	}
	if !getsPasswords(&cfg, "main", state, "found:3306") {
		t.Error("a server that discovery.allow matches gets none")
	}
}

// topologyOf is an Examiner that returns prepared answers.
type topologyOf map[topology.Addr]doctor.Server

func (s topologyOf) Examine(_ context.Context, a topology.Addr) doctor.Server {
	found := s[a]
	found.Addr = a
	return found
}

func (topologyOf) ApplyFix(context.Context, diagnostics.Fix) error { return nil }

func TestLogInsAreCheckedBeyondTheSeeds(t *testing.T) {
	cfg := config.Config{Discovery: config.Discovery{Allow: []string{"?"}},
		Clusters: map[string]config.Cluster{"main": {Seeds: []topology.Addr{"b:3306"}}}}
	servers := topologyOf{
		"a:3306": {State: &topology.State{Replicas: []topology.Addr{"b:3306", "c:3306", "stranger:3306"}}},
		"b:3306": {State: &topology.State{Sources: []topology.Source{{Addr: "a:3306"}}}},
		"c:3306": {SessionsRefused: "no key", Error: "refused"},
	}
	got := checkCluster(context.Background(), &cfg, "main", servers, make(chan struct{}, 1))
	want := []LoginCheck{{Cluster: "main", Server: "b:3306"}, {Cluster: "main", Server: "a:3306"},
		{Cluster: "main", Server: "c:3306", Refused: "no key", Error: "refused"}}
	if !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func (s topologyOf) ExamineDonor(ctx context.Context, a topology.Addr) doctor.Server {
	return s.Examine(ctx, a)
}
