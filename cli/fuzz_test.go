package cli

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// FuzzAnalyze runs `remora cluster analyze` for random documents.
func FuzzAnalyze(f *testing.F) {
	c := lostPrimary()
	for _, change := range []func(c *model.Input){
		func(*model.Input) {},
		func(c *model.Input) { c.Last.EndedAt = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) },
		func(c *model.Input) { c.Policy = policy.Policy{} },
	} {
		next := c
		last := *c.Last
		next.Last = &last
		change(&next)
		raw, err := json.Marshal(next)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		c, err := readInput("case.json", raw)
		if err != nil {
			return
		}
		v := explain.Examine(assess.Of(c))
		if _, err := json.Marshal(v); err != nil {
			t.Fatalf("the answer cannot be written: %v", err)
		}
		viewExamination(&page{zone: time.UTC}, &v)
		topology.Lines(&c.Snapshot)
	})
}

// lostPrimary returns a cluster whose primary has failed one minute after a failover.
func lostPrimary() model.Input {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	down := func(a topology.Addr) []topology.View {
		return []topology.View{{Observer: "n1", Server: a, At: now, Reach: topology.Refused}}
	}
	state := func(source topology.Addr) *topology.State {
		st := &topology.State{Flavor: "mariadb", Version: "10.11.6-MariaDB", LogBin: true, LogReplicaUpdates: true,
			GTIDMode: "ON"}
		if source != "" {
			st.ReadOnly, st.Sources = true, []topology.Source{{Addr: source, IO: topology.ThreadConnecting,
				SQL: topology.ThreadYes, GTID: true}}
		}
		return st
	}
	return model.Input{
		Version: model.InputVersion, Policy: policy.Default(),
		Snapshot: topology.Snapshot{
			Cluster: "main", TakenAt: now, Observers: []string{"n1"},
			Route: topology.Route{Cluster: "main", Epoch: 5, Writer: "a:3306", Mode: topology.Open, At: now.Add(-time.Hour)},
			Servers: []topology.Server{
				{Addr: "a:3306", Reach: topology.Down, State: state(""), ReadAt: now.Add(-time.Second), Views: down("a:3306")},
				{Addr: "b:3306", Reach: topology.Up, State: state("a:3306"), ReadAt: now},
			},
			Proxies: []topology.Proxy{{Node: "n1", Epoch: 5, Writer: "a:3306", Mode: topology.Open}},
		},
		PastRecoveries: model.PastRecoveries{Last: &model.Recovery{Intent: model.Intent{ID: "main-1", Kind: model.KindFailover},
			Outcome: model.Succeeded, EndedAt: now.Add(-time.Minute)}},
	}
}
