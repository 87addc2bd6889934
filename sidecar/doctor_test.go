package sidecar

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/test/fake"
)

// problemFleet simulates the servers, proxies and nodes that `remora doctor` examines.
type problemFleet struct {
	runner.Servers
	mu       sync.Mutex
	sync     map[topology.Addr]string // sync_binlog of each server
	hold     map[string]string        // mysql-connect_timeout_server_max of each node's proxy
	repaired []string
	fails    error
	gone     string // a node that does not answer
}

func (p *problemFleet) Examine(_ context.Context, a topology.Addr) doctor.Server {
	p.mu.Lock()
	defer p.mu.Unlock()
	return doctor.Server{Addr: a, Variables: map[string]string{"sync_binlog": p.sync[a]},
		State: &topology.State{Flavor: "mariadb", ReportedAs: a, ServerID: uint32(a[0]), LogBin: true,
			LogReplicaUpdates: true, BinlogFormat: "ROW", GTIDStrict: true, MayLoseCommits: p.sync[a] != "1"}}
}

// Do sets sync_binlog, which is the only problem of the servers.
func (p *problemFleet) Do(_ context.Context, step model.Step) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fails == nil {
		p.repaired = append(p.repaired, string(step.Target)+" "+step.Settings[0].Name)
		p.sync[step.Target] = "1"
	}
	return p.fails
}

// proxyOf is one node and its proxy.
type proxyOf struct {
	*problemFleet
	node string
}

func (p proxyOf) Examine(context.Context) doctor.Proxy {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := map[string]string{"mysql-connect_timeout_server_max": p.hold[p.node]}
	return doctor.Proxy{Version: "2.7.1", Runtime: v, Memory: v, Disk: v, Groups: map[int]int{10: 2},
		Online: map[int]int{10: 1}}
}

func (p proxyOf) LoginRefused(context.Context) string { return "" }

func (p proxyOf) ApplyFix(_ context.Context, fix diagnostics.Fix) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.repaired = append(p.repaired, fix.Location()+" "+fix.Settings[0].Name)
	p.hold[p.node] = fix.Settings[0].Value
	return p.fails
}

func (p proxyOf) ExamineNode(ctx context.Context) (doctor.Node, error) {
	if p.gone == p.node {
		return doctor.Node{}, errors.New("no answer")
	}
	v := p.Examine(ctx)
	return doctor.Node{Version: "test", Now: time.Now(), Raft: doctor.Raft{Leader: "n1"}, Proxy: &v,
		Disk: &doctor.Disk{}}, nil
}

func (p proxyOf) PinnedSessions(context.Context) ([]diagnostics.PinnedSessions, error) {
	return []diagnostics.PinnedSessions{{User: "shop", Client: "10.0.0.7", Hostgroup: 10, Reason: "temporary table",
		Count: 1},
		{User: "shop", Client: "10.0.0.8", Hostgroup: 10, Count: 4}}, nil
}

func (p proxyOf) PrepareProxy(context.Context, peer.PrepareRequest) error { return nil }

func (proxyOf) AttemptPause(context.Context, peer.AttemptRequest) (peer.AttemptReply, error) {
	return peer.AttemptReply{}, nil
}

func (p proxyOf) FixProxy(ctx context.Context, fix diagnostics.Fix) error {
	return p.ApplyFix(ctx, fix)
}

// leaderWithProblems returns leader n1 and two problems: sync_binlog of a is 0, and the proxy of n2
// holds client connections for only 10 s.
func leaderWithProblems(t *testing.T) (follower, *problemFleet) {
	f := newFollower()
	cfg := f.Settings.Clusters["main"]
	cfg.Policy.Durability = policy.SemiSync
	f.Settings.Clusters["main"] = cfg
	p := &problemFleet{Servers: fake.SlowServers(0), sync: map[topology.Addr]string{fake.A: "0", fake.B: "1"},
		hold: map[string]string{"n1": "20000", "n2": "10000", "n3": "20000"}}
	f.Ports.Adapters = func(string) leader.Adapters { return leader.Adapters{Servers: p, Examiner: p} }
	f.Ports.ProxyExaminer = proxyOf{p, "n1"}
	f.Ports.NodeClient = func(addr string) leader.NodeClient { return proxyOf{p, strings.TrimSuffix(addr, ":1")} }
	f.Ports.Disk = &hungDisk{}
	f.raft.Follow(&f.Settings)
	f.build()
	f.raft.LeaderIs("n1")
	f.routed(t)
	f.SetTerm(f.newTerm(1))
	return f, p
}

// fixesOf returns where the fixes of a report would be applied.
func fixesOf(r diagnostics.Report) []string {
	var list []string
	for _, f := range r.Fixes() {
		list = append(list, f.Location())
	}
	return list
}

func TestExaminingAndFixing(t *testing.T) {
	f, p := leaderWithProblems(t)
	r, err := f.Examine(t.Context(), "")
	if err != nil || r.Servers != 2 || r.Sidecars != 3 || !slices.Equal(fixesOf(r), []string{"a:3306", "n2's proxy"}) {
		t.Fatalf("%v: %+v", err, r)
	}
	if _, err := f.Examine(t.Context(), "none"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("an unknown cluster: %v", err)
	}
	other := diagnostics.Fix{Cluster: "main", Server: fake.B, Settings: []model.Setting{{Method: model.SetGlobal,
		Name: "sync_binlog", Value: "1"}}}
	reply, err := f.ApplyFix(t.Context(), "", api.FixRequest{Fixes: append(r.Fixes(), other), By: "ana"})
	if err != nil || len(reply.Results) != 3 || reply.Results[0].Error != "" || reply.Results[1].Error != "" {
		t.Fatalf("%v: %+v", err, reply)
	}
	if why := reply.Results[2].Error; !strings.Contains(why, "the problem no longer exists") {
		t.Errorf("what no examination found was repaired: %q", why)
	}
	if want := []string{"a:3306 sync_binlog", "n2's proxy mysql-connect_timeout_server_max"}; !slices.Equal(p.repaired,
		want) {
		t.Errorf("repaired %v, want %v", p.repaired, want)
	}
	if r, err := f.Examine(t.Context(), "main"); err != nil || len(r.Fixes()) > 0 {
		t.Errorf("afterwards %v: %+v", err, r)
	}
}

// Otherwise anybody with the role read could take the CPU time that leases need.
func TestFewUsersExamineTheFleetAtTheSameTime(t *testing.T) {
	f, _ := leaderWithProblems(t)
	for range checkup.MaxReports {
		f.Examiner.Reports <- struct{}{}
	}
	var refused *api.RefusedError
	if _, err := f.Examine(t.Context(), ""); !errors.As(err, &refused) {
		t.Errorf("another examination: %v", err)
	}
	<-f.Examiner.Reports
	for range 2 {
		if _, err := f.Examine(t.Context(), ""); err != nil {
			t.Error(err)
		}
	}
}

// The problems of a proxy depend on the examined clusters. So a fix must examine the same clusters
// again.
func TestAFixExaminesTheSameClustersAgain(t *testing.T) {
	f, _ := leaderWithProblems(t)
	other := f.Settings.Clusters["main"]
	other.Policy.Switchover.Timeout = topology.Duration(time.Minute)
	f.Settings.Clusters["alpha"] = other
	f.SetTerm(f.newTerm(1))
	r, err := f.Examine(t.Context(), "main")
	if err != nil || len(r.Fixes()) != 2 {
		t.Fatalf("%v: %+v", err, r)
	}
	reply, err := f.ApplyFix(t.Context(), "", api.FixRequest{Cluster: "main", Fixes: r.Fixes()})
	if err != nil || len(reply.Results) != 2 {
		t.Fatalf("%v: %+v", err, reply)
	}
	for _, x := range reply.Results {
		if x.Error != "" {
			t.Errorf("%s: %s", x.Fix, x.Error)
		}
	}
}

// The leader must not apply a fix if it is no longer the leader, during a recovery, or to the proxy
// of another node.
func TestWhenAFixIsNotApplied(t *testing.T) {
	for name, tc := range map[string]struct {
		before func(f follower, p *problemFleet)
		says   string // expected error for the server
		proxy  string // expected error for the proxy
	}{
		"a recovery is open": {func(f follower, _ *problemFleet) { f.begin(t, model.KindSwitchover) }, "a recovery is running", ""},
		"the server refuses": {func(_ follower, p *problemFleet) { p.fails = errors.New("SUPER is needed") }, "SUPER is needed",
			"SUPER is needed"},
		"it leads no more": {func(f follower, _ *problemFleet) { f.raft.VerifyError = errors.New("deposed") },
			"may no longer be the leader", "may no longer be the leader"},
	} {
		t.Run(name, func(t *testing.T) {
			f, p := leaderWithProblems(t)
			r, err := f.Examine(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			tc.before(f, p)
			reply, err := f.ApplyFix(t.Context(), "", api.FixRequest{Fixes: r.Fixes()})
			if err != nil || len(reply.Results) != 2 {
				t.Fatalf("%v: %+v", err, reply)
			}
			for i, want := range []string{tc.says, tc.proxy} {
				if got := reply.Results[i].Error; !strings.Contains(got, want) || (want == "") != (got == "") {
					t.Errorf("%s: %q, want %q", reply.Results[i].Fix, got, want)
				}
			}
		})
	}
	f := newFollower()
	if _, err := f.ApplyFix(t.Context(), "", api.FixRequest{}); !errors.Is(err, api.ErrNotLeader) {
		t.Errorf("a follower: %v", err)
	}
	g, p := leaderWithProblems(t)
	old := &doctor.Facts{Clusters: []doctor.Cluster{{Name: "main", Writer: fake.B}}}
	fix := diagnostics.Fix{Cluster: "main", Server: fake.A, Settings: []model.Setting{{Method: model.SetGlobal,
		Name: "sync_binlog", Value: "1"}}}
	if err := g.Leading().ApplyFix(t.Context(), fix, old); err == nil ||
		!strings.Contains(err.Error(), "the primary of main has changed") || len(p.repaired) > 0 {
		t.Errorf("after a switchover: %v, %v", err, p.repaired)
	}
	hold := []model.Setting{{Name: "mysql-connect_timeout_server_max", Value: "20000"}}
	for _, fix := range []diagnostics.Fix{{Proxy: "n2", Settings: hold},
		{Proxy: "n1", Settings: []model.Setting{{Name: "mysql-threads", Value: "1"}}}} {
		if err := g.FixProxy(t.Context(), fix); !errors.Is(err, api.ErrBadInput) || len(p.repaired) > 0 {
			t.Errorf("%s: %v, %v", fix, err, p.repaired)
		}
	}
}

// The report lists nodes that do not answer. An examination also works without a leader.
func TestAnExaminationListsNodesThatDoNotAnswer(t *testing.T) {
	f, p := leaderWithProblems(t)
	p.gone = "n3"
	f.SetTerm(nil)
	f.raft.LeaderIs("")
	free := f.Ports.Disk.(*hungDisk).hang()
	defer free()
	f.Ports.Stores = []publish.Store{{Name: "east", Agents: []publish.Agent{&fake.Store{Denies: true}}}}
	r, err := f.Examine(t.Context(), "main")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"unknown n3 node_unreachable", "error fleet leader", "error n1 raft_disk",
		"error n1's store east consul_access", "error a:3306 durability"} {
		if !slices.ContainsFunc(r.Findings,
			func(x diagnostics.Finding) bool { return string(x.Severity)+" "+x.Location+" "+x.Check == want }) {
			t.Errorf("no %q in %+v", want, r.Findings)
		}
	}
}

// The digests show which settings differ. They contain no secrets and no settings of a single host.
func TestSettingsOfNodesAreCompared(t *testing.T) {
	f := newFollower()
	before := f.Examiner.SettingDigests()
	f.Settings.MySQL.Password = config.Secret{Env: "OTHER"}
	f.Settings.Node, f.Settings.DataDir, f.Settings.ProxySQL.Admin, f.Settings.API.Listen, f.Settings.Lease.File = "n2", "/x",
		"127.0.0.1:1", ":1",
		"/y"
	slices.Reverse(f.Settings.Nodes)
	for part, digest := range f.Examiner.SettingDigests() {
		if before[part] != digest {
			t.Errorf("%s differs", part)
		}
	}
	f.Settings.Commands = map[string]string{"page": "true"}
	f.Settings.Lease.TTL++
	var differ []string
	for part, digest := range f.Examiner.SettingDigests() {
		if before[part] != digest {
			differ = append(differ, part)
		}
	}
	if slices.Sort(differ); !slices.Equal(differ, []string{"commands.page", "lease"}) {
		t.Errorf("%v differ", differ)
	}
}

func (proxyOf) PlanRelease(context.Context, string) ([]string, error) { return nil, nil }

func (proxyOf) Definitions(context.Context) ([]string, error) { return nil, nil }

func (p *problemFleet) ExamineDonor(ctx context.Context, a topology.Addr) doctor.Server {
	return p.Examine(ctx, a)
}
