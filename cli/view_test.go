package cli

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares text with a file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v; go test ./cli -update writes it", err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs (-want +got); if that is meant, go test ./cli -update\n%s", file, diff)
	}
}

func TestViews(t *testing.T) {
	healthy, troubled, shared, blocked, empty := healthyStatus(), troubledStatus(), sharedStatus(), blockedStatus(),
		api.Status{Node: "r1", Version: "0.1.0", TakenAt: noon}
	refused := errors.Join(syscall.ECONNREFUSED)
	twoDead, _ := leaderless([]nodeAnswer{{node: "r1:3030", status: alone("r1")}, {node: "r2:3030", err: refused},
		{node: "r3:3030", err: refused}})
	split, _ := leaderless([]nodeAnswer{{node: "r1:3030", status: alone("r1")},
		{node: "r2:3030", err: context.DeadlineExceeded}, {node: "r3:3030", err: context.DeadlineExceeded}})
	switching, failing := api.RecoveryRequest{DryRun: true, Request: model.Request{Kind: model.KindSwitchover}},
		api.RecoveryRequest{Request: model.Request{Kind: model.KindFailover}}
	possible, refusedDryRun, forced, verdict := possible(), refusedDryRun(), forced(), verdict()
	switched, back, fail, lags := switchedOver(), rolledBack(), failedOver(), lagging()
	hooked, stopped, outage := hooked(), stopped(), outage()
	paused, prevented := pausedStatus(), suppressed()
	nothing := model.Examination{Cluster: "main", Decision: model.Decision{Message: "main is well"}}
	waiting := model.Examination{Cluster: "main", Decision: model.Decision{Message: "main: all replicas lag",
		Wait: true}}
	tree := api.TopologyReply{
		Cluster: "main", Lines: []string{"a:3306 [0s,up,10.11,rw]", "+ b:3306 [0s,up,10.11,ro]"},
		Snapshot: topology.Snapshot{Cluster: "main", TakenAt: noon,
			Route: topology.Route{Epoch: 42, Writer: "a:3306", Mode: topology.Open}},
	}
	for name, view := range map[string]func(*page){
		"status_healthy":         func(p *page) { viewStatus(p, &healthy, detail{}) },
		"status_troubled":        func(p *page) { viewStatus(p, &troubled, detail{}) },
		"status_troubled_color":  func(p *page) { p.color = true; viewStatus(p, &troubled, detail{}) },
		"status_empty":           func(p *page) { viewStatus(p, &empty, detail{}) },
		"status_watchers":        func(p *page) { viewStatus(p, &healthy, detail{watchers: true}) },
		"status_shared":          func(p *page) { viewStatus(p, &shared, detail{watchers: true}) },
		"status_evidence":        func(p *page) { viewStatus(p, &troubled, detail{evidence: true}) },
		"status_paused":          func(p *page) { viewStatus(p, &paused, detail{}) },
		"recovery_suppressed":    func(p *page) { viewRecovery(p, &prevented, summarize(&prevented, nil), true) },
		"status_blocked":         func(p *page) { viewStatus(p, &blocked, detail{}) },
		"status_two_dead":        func(p *page) { viewStatus(p, &twoDead, detail{}) },
		"status_cut_off":         func(p *page) { viewStatus(p, &split, detail{}) },
		"topology":               func(p *page) { viewTopology(p, &tree) },
		"recoveries":             func(p *page) { viewRecoveries(p, []model.Recovery{back, switched, outage, fail}) },
		"recoveries_none":        func(p *page) { viewRecoveries(p, nil) },
		"recovery_failover":      func(p *page) { viewRecovery(p, &fail, summarize(&fail, nil), true) },
		"recovery_switchover":    func(p *page) { viewRecovery(p, &switched, summarize(&switched, nil), true) },
		"recovery_rolled_back":   func(p *page) { viewRecovery(p, &back, summarize(&back, nil), true) },
		"recovery_hooks":         func(p *page) { viewRecovery(p, &hooked, summarize(&hooked, nil), true) },
		"recovery_aborted":       func(p *page) { viewRecovery(p, &stopped, summarize(&stopped, nil), true) },
		"recovery_outage":        func(p *page) { viewRecovery(p, &outage, summarize(&outage, nil), true) },
		"recovery_summary":       func(p *page) { viewRecovery(p, &fail, summarize(&fail, &blocked.Clusters[0]), false) },
		"end_hooks":              func(p *page) { viewEnd(p, &hooked) },
		"end_aborted":            func(p *page) { viewEnd(p, &stopped) },
		"end_switchover":         func(p *page) { viewEnd(p, &switched) },
		"end_failover":           func(p *page) { viewEnd(p, &fail) },
		"end_rolled_back":        func(p *page) { viewEnd(p, &back) },
		"dry_run_would_go":       func(p *page) { viewDryRun(p, "main", &possible, &switching, false) },
		"dry_run_refused":        func(p *page) { viewDryRun(p, "main", &refusedDryRun, &switching, false) },
		"dry_run_verbose":        func(p *page) { viewDryRun(p, "main", &possible, &switching, true) },
		"dry_run_forced":         func(p *page) { viewDryRun(p, "main", &forced, &failing, false) },
		"dry_run_lagging":        func(p *page) { viewDryRun(p, "main", &lags, &switching, false) },
		"verdict_failover":       func(p *page) { viewExamination(p, &verdict) },
		"verdict_failover_color": func(p *page) { p.color = true; viewExamination(p, &verdict) },
		"verdict_nothing":        func(p *page) { viewExamination(p, &nothing) },
		"verdict_wait":           func(p *page) { viewExamination(p, &waiting) },
		"config":                 func(p *page) { c := exampleConfig(t); viewConfig(p, &c) },
	} {
		t.Run(name, func(t *testing.T) {
			p := &page{zone: time.UTC, columns: 100}
			view(p)
			golden(t, name, p.b.String())
		})
	}
}

const exampleYAML = `
node: r1
data_dir: /var/lib/remora
secret: {env: REMORA_SECRET}
nodes:
  - {name: r1, raft: "r1:3031", api: "r1:3030"}
  - {name: r2, raft: "r2:3031", api: "r2:3030"}
  - {name: r3, raft: "r3:3031", api: "r3:3030", witness: true}
mysql: {user: remora}
proxysql: {admin: "127.0.0.1:6032"}
clusters:
  main:
    seeds: ["a:3306"]
    hostgroups: {writer: 10, reader: 20}
    policy:
      durability: semi_sync
      servers:
        - {match: "a*", promotion: prefer, data_center: east}
        - {match: "backup*", ignore: true}
`

func exampleConfig(t *testing.T) config.Config {
	t.Helper()
	c, err := config.Parse("remora.yaml", []byte(exampleYAML))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Texts from servers must not move the cursor of the terminal.
func TestLongOutputIsWrapped(t *testing.T) {
	text := strings.Repeat("many words ", 30)
	events := []event.Event{{Kind: event.Suppressed, Message: text}}
	var plan api.ManageReply
	plan.Warnings = []string{text}
	for name, view := range map[string]func(*page){
		"events": func(p *page) { viewEvents(p, events, 80) },
		"manage": func(p *page) { viewChanges(p, &plan, true) },
		"doctor": func(p *page) {
			viewReport(p, diagnostics.Report{Findings: []diagnostics.Finding{{Severity: diagnostics.Error, Message: text,
				Reason: text, Advice: diagnostics.Advice{Text: text}}}})
		},
	} {
		p := &page{zone: time.UTC, columns: 80}
		view(p)
		if slices.ContainsFunc(strings.Split(p.b.String(), "\n"), func(line string) bool { return len(line) > 80 }) {
			t.Errorf("%s:\n%s", name, &p.b)
		}
	}
	p := &page{zone: time.UTC, columns: 80}
	if viewEvents(p, events, 0); strings.Count(p.b.String(), "\n") != 1 {
		t.Errorf("an event in a pipe has several lines:\n%s", &p.b)
	}
}

func TestControlCharactersNeverReachTheTerminal(t *testing.T) {
	p := &page{zone: time.UTC, columns: 100}
	p.say(0, plain, "a\x1b[2Jb\nc")
	p.row(0, cell{"x\x07", plain})
	p.table(0, &table{head: []string{"H"}, rows: [][]cell{{{"y\r", plain}}}})
	if diff := cmp.Diff("a [2Jb c\nx \nH\ny \n", p.b.String()); diff != "" {
		t.Error(diff)
	}
}

func TestSpan(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0 ms", -time.Second: "0 ms", 300 * time.Microsecond: "<1 ms", 120 * time.Millisecond: "120 ms",
		1500 * time.Millisecond: "1.5 s", 42 * time.Second: "42 s", 250 * time.Second: "4m10s",
	} {
		if got := phrase.Duration(d); got != want {
			t.Errorf("phrase.Duration(%s) = %q, want %q", d, got, want)
		}
	}
}

func TestANodeWithoutDataDoesNotCountAsAVoter(t *testing.T) {
	empty, complete := alone("r1"), alone("r3")
	empty.Index, complete.Index = 0, 7
	s, _ := leaderless([]nodeAnswer{{node: "r1:3030", status: empty}, {node: "r2:3030", err: context.DeadlineExceeded},
		{node: "r3:3030", status: complete}})
	if w := s.Clusters[0].Writes; w.Actions[0].String() != "check_sidecar r2" {
		t.Error(w)
	}
}

func TestANewFleetNamesTheSidecarThatItWaitsFor(t *testing.T) {
	r1, r3 := alone("r1"), alone("r3")
	r1.Index, r3.Index = 0, 0
	s, _ := leaderless([]nodeAnswer{{node: "r1:3030", status: r1}, {node: "r2:3030", err: context.DeadlineExceeded},
		{node: "r3:3030", status: r3}})
	if w := s.Clusters[0].Writes; w.Actions[0].String() != "check_sidecar r2" {
		t.Error(w)
	}
}

func TestWithoutALeaderAnOpenProxyIsNotEnough(t *testing.T) {
	for _, want := range []model.Possible{model.WritesPossible, model.WritesImpossible, model.WritesUnknown} {
		own := api.Status{Node: "r1",
			Nodes:    []api.NodeStatus{{Name: "r1", WriterModes: map[string]topology.Mode{"main": topology.Open}}},
			Clusters: []api.ClusterStatus{{Name: "main", Primary: "a:1", Servers: []api.ServerStatus{{Addr: "a:1"}}}}}
		own.Clusters[0].PrimaryWrites.Possible = want
		if s, _ := leaderless([]nodeAnswer{{status: own}}); s.Clusters[0].Writes.Possible != want {
			t.Errorf("%+v, want %s", s.Clusters[0].Writes, want)
		}
	}
}

func TestWithoutALeaderAndWithoutCommitsWritesAreUnknown(t *testing.T) {
	own := api.Status{Node: "r1",
		Nodes: []api.NodeStatus{{Name: "r1", WriterModes: map[string]topology.Mode{"main": topology.Open}}},
		Clusters: []api.ClusterStatus{{Name: "main",
			PrimaryWrites: model.Writes{Possible: model.WritesUnknown, Cause: "No commit."}}}}
	s, _ := leaderless([]nodeAnswer{{status: own}})
	if w := s.Clusters[0].Writes; w.Possible != model.WritesUnknown || !strings.HasPrefix(w.Cause, "No commit.") {
		t.Error(w)
	}
}

func TestAMajorityWithoutDataNeedsARecovery(t *testing.T) {
	for empty, want := range []string{"read", "read", "recover_fleet r3"} {
		var answers []nodeAnswer
		for n, name := range []string{"r1", "r2", "r3"} {
			s := alone(name)
			s.Index = 7
			if n < empty {
				s.Index = 0
			}
			answers = append(answers, nodeAnswer{node: name + ":3030", status: s})
		}
		if s, _ := leaderless(answers); s.Clusters[0].Writes.Actions[0].String() != want {
			t.Errorf("%d nodes without data: %s", empty, s.Clusters[0].Writes)
		}
	}
}

func TestAnswersFromBeforeTheFirstElectionNeedNoRecovery(t *testing.T) {
	r1, r2, r3 := alone("r1"), alone("r2"), alone("r3")
	r1.Index, r2.Index, r3.Index, r3.Leader = 0, 0, 7, "r3"
	s, _ := leaderless([]nodeAnswer{{node: "r1:3030", status: r1}, {node: "r2:3030", status: r2},
		{node: "r3:3030", status: r3}})
	if w := s.Clusters[0].Writes; w.Actions[0].Kind == advice.RecoverFleet {
		t.Error(w)
	}
}
