package sidecar

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/kv/consul"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/test/fake"
)

const joining = `node: a
data_dir: ":memory:"
consul: [{name: east, addresses: ["127.0.0.1:8500"]}]
join: {service: remora, expect: 3, raft: "127.0.0.1:3031", api: "127.0.0.1:3030"}
proxysql: {admin: "127.0.0.1:6032"}
clusters: {main: {seeds: ["db1:3306"], hostgroups: {writer: 10, reader: 20}}}
`

func member(name, host string, more ...string) consul.Member {
	return consul.Member{Addr: topology.Addr(host + ":3030"),
		Tags: append([]string{"node=" + name, "raft=" + host + ":3031"}, more...)}
}

func TestSidecarsFindEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := joiningConfig(t)
		cfg.DataDir = t.TempDir()
		dead, alive := fake.NewStore(), fake.NewStore()
		dead.Down = true
		alive.Registered = []consul.Member{member("b", "127.0.0.2")}
		time.AfterFunc(10*time.Second, func() {
			alive.Mu.Lock()
			defer alive.Mu.Unlock()
			alive.Registered = append(alive.Registered, member("a", "127.0.0.1"), member("c", "127.0.0.3", "witness"),
				member("c", "127.0.0.3", "witness"))
		})
		began := time.Now()
		nodes, err := join(t.Context(), &cfg, []publish.Agent{dead, alive}, slog.New(slog.DiscardHandler))
		if err != nil || len(nodes) != 3 || nodes[1].Raft != "127.0.0.2:3031" || !nodes[2].Witness {
			t.Fatalf("found %+v, %v", nodes, err)
		}
		if took := time.Since(began); took < 10*time.Second || took > 12*time.Second {
			t.Errorf("it took %s", took)
		}
		if len(alive.Known) != 1 || alive.Known[0].Addr != "127.0.0.1:3030" {
			t.Errorf("it registered as %+v", alive.Known)
		}
		// With a saved list the sidecar does not need Consul.
		cfg.Nodes = nodes
		if err := saveNodes(&cfg); err != nil {
			t.Fatal(err)
		}
		again, err := join(t.Context(), &cfg, nil, slog.New(slog.DiscardHandler))
		if err != nil || len(again) != 3 {
			t.Errorf("after a restart it knows %+v, %v", again, err)
		}
	})
}

func TestJoinErrors(t *testing.T) {
	store := fake.NewStore()
	store.Registered = []consul.Member{member("a", "127.0.0.1"), member("b", "127.0.0.2"), member("c", "127.0.0.3"),
		member("x", "127.0.0.9")}
	cfg := joiningConfig(t)
	quiet := slog.New(slog.DiscardHandler)
	if _, err := join(t.Context(), &cfg, []publish.Agent{store}, quiet); err == nil ||
		!strings.Contains(err.Error(), "x (127.0.0.9:3030)") {
		t.Errorf("one too many: %v", err)
	}
	store.Set(true)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := join(ended, &cfg, []publish.Agent{store}, quiet); err == nil ||
		!strings.Contains(err.Error(), "did not respond") {
		t.Errorf("nobody answers: %v", err)
	}
	cfg.DataDir = t.TempDir()
	file := filepath.Join(cfg.DataDir, "nodes.json")
	for text, want := range map[string]string{
		"[{":                                 "to join again, delete this file",
		`[{"Name":"a","Raft":"10.9.9.9:1"}]`: "has no entry for node a that matches the `join`",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := join(t.Context(), &cfg, nil, quiet); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestJoinIsChecked(t *testing.T) {
	for from, want := range map[string]string{
		"expect: 3":        "join.expect",
		"service: remora,": "nodes",
	} {
		text := strings.Replace(joining, from, map[string]string{"expect: 3": "expect: 0", "service: remora,": ""}[from], 1)
		if _, err := config.Parse("r.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %q: %v", from, err)
		}
	}
	if _, err := config.Parse("r.yaml",
		[]byte(joining+`nodes: [{name: a, raft: "127.0.0.1:3031", api: "127.0.0.1:3030"}]`)); err == nil ||
		!strings.Contains(err.Error(), "use either `join` or `nodes`") {
		t.Errorf("with nodes: %v", err)
	}
	if _, err := config.Parse("r.yaml", []byte(strings.Replace(joining, "expect: 3", "expect: 3, consul: west",
		1))); err == nil || !strings.Contains(err.Error(), `"west" is not defined in the`) {
		t.Errorf("another Consul: %v", err)
	}
}

func joiningConfig(t *testing.T) config.Config {
	t.Helper()
	cfg, err := config.Parse("r.yaml", []byte(joining))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}
