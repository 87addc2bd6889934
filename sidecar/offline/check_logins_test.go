package offline

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestOnlyTheFileSaysWhoGetsPasswords(t *testing.T) {
	cfg := config.Config{Clusters: map[string]config.Cluster{"main": {Seeds: []topology.Addr{"seed:3306"}}}}
	if !cfg.Lists("seed:3306") || cfg.Lists("found:3306") {
		t.Error("without discovery.allow, exactly the seeds must get passwords")
	}
	cfg.Discovery.Allow = []string{"found"}
	if !cfg.Lists("found:3306") || cfg.Lists("other:3306") {
		t.Error("discovery.allow must add exactly the servers that it matches")
	}
}

func TestABackupPassesTheChecksOfAConfiguration(t *testing.T) {
	node := StoppedNode{cfg: &config.Config{Policy: policy.Default(), Discovery: config.Discovery{Allow: []string{"db*"}}}}
	for want, change := range map[string]func(*config.Cluster){
		"":                    func(*config.Cluster) {},
		"a single SELECT":     func(c *config.Cluster) { c.Policy.Queries.Alias = "SELECT 1; DROP DATABASE shop" },
		"a new query":         func(c *config.Cluster) { c.Policy.Queries.Alias = "SELECT secret FROM shop.cards" },
		"does not cover":      func(c *config.Cluster) { c.Seeds = []topology.Addr{"attacker:3306"} },
		"at least 10ms":       func(c *config.Cluster) { c.Policy.Detection.Interval = 1 },
		"printable character": func(c *config.Cluster) { c.Policy.Servers = []policy.ServerRule{{Match: "*", Alias: "\x1b[2J"}} },
	} {
		cluster := config.Cluster{Seeds: []topology.Addr{"db1:3306"}, Policy: policy.Default(), Mode: config.Manage}
		change(&cluster)
		err := node.CheckBackup(&ledger.State{Specs: &ledger.Specs{Clusters: map[string]config.Cluster{"main": cluster}}})
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// topologyOf is an Examiner that returns prepared answers.
type topologyOf map[topology.Addr]doctor.Server

func (s topologyOf) Examine(_ context.Context, a topology.Addr) doctor.Server {
	found := s[a]
	found.Addr = a
	return found
}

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
