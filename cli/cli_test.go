package cli

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

func leading() *fakeNode { return &fakeNode{name: "r1", leads: true, status: healthyStatus()} }

func TestExitCodes(t *testing.T) {
	refusing := func(n *fakeNode) {
		n.refused = &api.RefusedError{Message: "no candidate is fit", Refusals: refusals(),
			Checks: refusedDryRun().Decision.Checks}
	}
	for name, c := range map[string]struct {
		node func(*fakeNode)
		args string
		code int
		text string
	}{
		"healthy":           {args: "status", code: exitOK, text: "clients can write"},
		"primary is dead":   {node: func(n *fakeNode) { n.status = troubledStatus() }, args: "status", code: exitUnhealthy, text: "NOBODY CAN WRITE"},
		"no primary":        {node: func(n *fakeNode) { n.status.Clusters[0].Primary = "" }, args: "status -v", code: exitUnhealthy, text: "primary none"},
		"no leader":         {node: func(n *fakeNode) { n.leads, n.status = false, alone("r1", "127.0.0.1:1", "127.0.0.1:2") }, args: "status", code: exitUnhealthy, text: "1 of 3 sidecars is running, but the quorum is 2"},
		"unhealthy as JSON": {node: func(n *fakeNode) { n.status = troubledStatus() }, args: "status --json", code: exitUnhealthy, text: `"code": "DeadMaster"`},
		"writes will wait":  {node: func(n *fakeNode) { n.status = blockedStatus() }, args: "status", code: exitUnhealthy, text: "remora replica start b:3306"},
		"writes are not known": {node: func(n *fakeNode) { n.status.Clusters[0].Writes.Possible = model.WritesUnknown }, args: "status --json", code: exitUnhealthy,
			text: `"possible": "unknown"`},
		"one cluster, healthy":       {node: func(n *fakeNode) { n.status = troubledStatus() }, args: "status other", code: exitUnhealthy, text: "other: NOBODY CAN WRITE"},
		"one cluster, unknown":       {args: "status mian", code: exitError, text: `cluster "mian" does not exist; use one of these clusters: main`},
		"the only topology":          {args: "topology", code: exitOK, text: "primary a:3306"},
		"one topology of two":        {node: func(n *fakeNode) { n.status = troubledStatus() }, args: "topology", code: exitError, text: "specify one of them: main, other"},
		"topology":                   {args: "topology main", code: exitOK, text: "primary a:3306"},
		"unknown cluster":            {args: "topology other", code: exitError, text: "topology of other"},
		"no leader for topology":     {node: func(n *fakeNode) { n.leads = false }, args: "topology main", code: exitOK, text: "this topology shows only what r1 sees."},
		"no argument":                {args: "switchover", code: exitError, text: "usage: remora switchover CLUSTER"},
		"bad flag":                   {args: "status --bogus", code: exitError, text: "run `remora status --help`"},
		"unknown command":            {args: "statsu", code: exitError, text: "status"},
		"unknown command below":      {args: "recovery stop", code: exitError, text: "use one of list, show, cancel, ack"},
		"bad address":                {args: "switchover main --to ///", code: exitError, text: "--to"},
		"bad timeout":                {args: "status --timeout 0s", code: exitError, text: "use a duration such as 5s"},
		"help topic":                 {args: "help exit-codes", code: exitOK, text: "rolled back"},
		"help on findings":           {args: "help findings", code: exitOK, text: "Priority 1: clients cannot write"},
		"help on checks as JSON":     {args: "help checks --json", code: exitOK, text: `"code": "server_unreadable"`},
		"help on refusals":           {args: "help refusals", code: exitOK, text: "a forced switchover or failover overrides this refusal"},
		"explain a finding":          {args: "explain deadmaster", code: exitOK, text: "Remora starts a failover"},
		"explain an unknown finding": {args: "explain DeadParrot", code: exitError, text: "help findings"},
		"version":                    {args: "version", code: exitOK, text: "remora devel"},
		"recoveries":                 {node: func(n *fakeNode) { n.history = [][]model.Recovery{{failedOver()}} }, args: "recovery list", code: exitOK, text: "main-41"},
		"no recoveries as JSON":      {args: "recovery list --json", code: exitOK, text: "[]"},
		"one recovery":               {node: func(n *fakeNode) { n.history = [][]model.Recovery{{failedOver()}} }, args: "recovery show main-41", code: exitOK, text: "alice at"},
		"hooks":                      {args: "hooks main", code: exitOK, text: "may-fail-over main a"},
		"hooks of one point":         {args: "hooks main after_failover", code: exitOK, text: "has no matching hooks"},
		"hooks' environment":         {args: "hooks main before_failover --env", code: exitOK, text: "ORC_FAILED_HOST=a"},
		"hooks as JSON":              {args: "hooks main before_failover --json", code: exitOK, text: `"REMORA_HOOK=before_failover"`},
		"unknown hook":               {args: "hooks main before_lunch", code: exitError, text: "valid hooks are on_detection, before_failover"},
		"start of an ID":             {node: func(n *fakeNode) { n.history = [][]model.Recovery{{failedOver()}} }, args: "recovery show main-4", code: exitOK, text: "Failover of main"},
		"ambiguous start of an ID":   {node: func(n *fakeNode) { n.history = [][]model.Recovery{{rolledBack(), switchedOver()}} }, args: "recovery show main", code: exitError, text: "main-42, main-43"},
		"unknown recovery":           {args: "recovery show F9", code: exitError, text: "F9"},
		"dry run, possible":          {node: func(n *fakeNode) { n.reply = possible() }, args: "switchover main --dry-run", code: exitOK, text: "Switchover of main is possible: a:3306 → b:3306. 2 checks passed."},
		"transactions stay open":     {node: func(n *fakeNode) { n.reply = possible() }, args: "switchover main --wait-for-transactions 1ms", code: exitRefused, text: "did not start the switchover of main, because 1 transaction is still open"},
		"no transactions":            {node: func(n *fakeNode) { n.history = [][]model.Recovery{{switchedOver()}} }, args: "switchover main --wait-for-transactions 1m", code: exitOK, text: "a:3306 → b:3306"},
		"forced dry run":             {node: func(n *fakeNode) { n.reply = possible() }, args: "switchover main --dry-run --force", code: exitOK, text: "--to b:3306 --force`"},
		"dry run refused":            {node: func(n *fakeNode) { n.reply = refusedDryRun() }, args: "switchover main --dry-run --verbose", code: exitRefused, text: "✗ lag"},
		"dry run refused as JSON":    {node: func(n *fakeNode) { n.reply = refusedDryRun() }, args: "switchover main --dry-run --json", code: exitRefused, text: `"rule": "anti_flap"`},
		"switched over":              {node: func(n *fakeNode) { n.history = [][]model.Recovery{{switchedOver()}} }, args: "switchover main", code: exitOK, text: "main: a:3306 → b:3306, writes impossible for at most 130 ms, recovery main-42"},
		"rolled back": {node: func(n *fakeNode) { r := rolledBack(); n.history = [][]model.Recovery{{r}} },
			args: "switchover main", code: exitRolledBack, text: "b:3306 did not catch up within 1s"},
		"stopped by a hook, after a lost answer": {node: func(n *fakeNode) { r := stopped(); r.Intent.Request = "S1"; n.history = [][]model.Recovery{{r}} },
			args: "switchover main", code: exitRefused, text: "was cancelled before it started; a:3306 is still the primary"},
		"refused":         {node: refusing, args: "switchover main", code: exitRefused, text: "Do: Rebuild c:3306"},
		"refused as JSON": {node: refusing, args: "switchover main --json", code: exitRefused, text: `"error": "no candidate is fit"`},
		"forced, no tty":  {node: func(n *fakeNode) { n.reply = forced() }, args: "failover main", code: exitRefused, text: "add --yes"},
		"forced switchover, no tty": {node: func(n *fakeNode) { n.reply = forced() }, args: "switchover main --force",
			code: exitRefused, text: "switchover of main: not confirmed, so nothing was changed"},
		"forced, impossible":                  {node: func(n *fakeNode) { n.reply = refusedDryRun() }, args: "failover main --yes", code: exitRefused, text: "Failover of main is refused"},
		"acknowledged":                        {args: "recovery ack main --comment seen", code: exitOK, text: "acknowledged by alice"},
		"nothing to ack":                      {node: refusing, args: "recovery ack main", code: exitRefused, text: "acknowledging all recoveries of main"},
		"downtime":                            {args: "server drain --downtime-only main b --for 1h --reason disks", code: exitOK, text: "b:3306 is in downtime until"},
		"downtime ends":                       {args: "server undrain --downtime-only main b:3306", code: exitOK, text: "ended the downtime for b:3306"},
		"negative duration":                   {args: "server promotion main b:3306 prefer --for -1h", code: exitError, text: "is negative"},
		"no downtime":                         {args: "server drain --downtime-only main b:3306 --for 0s", code: exitError, text: "use a duration such as"},
		"downtimes":                           {node: func(n *fakeNode) { n.status = blockedStatus() }, args: "server list", code: exitOK, text: "new disks"},
		"show the leader":                     {args: "fleet leader", code: exitOK, text: "r1\n"},
		"show the leader, there is none":      {node: func(n *fakeNode) { n.leads, n.status = false, alone("r1", "127.0.0.1:1", "127.0.0.1:2") }, args: "fleet leader", code: exitUnhealthy, text: "no leader is responding"},
		"nodes":                               {args: "node", code: exitOK, text: "2.7.3"},
		"routes in Consul":                    {args: "kv", code: exitOK},
		"token without a subcommand":          {args: "token", code: exitOK, text: "No tokens"},
		"leader":                              {args: "fleet transfer-leader r2", code: exitOK, text: "r2 is now the leader (previously r1)"},
		"best leader":                         {args: "fleet transfer-leader", code: exitOK, text: "r3 is now the leader (previously r1)"},
		"transfer to the leader itself":       {args: "fleet transfer-leader r1", code: exitOK, text: "r1 is already the leader"},
		"rejoin":                              {args: "server rejoin main d:3306", code: exitOK, text: "d:3306 is a replica of the primary again"},
		"rejoin, dry run":                     {args: "server rejoin main d:3306 --discard --dry-run", code: exitOK, text: "revert 7 row changes"},
		"rejoin, not confirmed":               {args: "server rejoin main d:3306 --discard", code: exitRefused, text: "add --yes"},
		"rejoin, confirmed with --yes":        {args: "server rejoin main d:3306 --discard --yes", code: exitOK, text: "d:3306 is a replica of the primary again"},
		"rejoin refused":                      {node: refusing, args: "server rejoin main d:3306", code: exitRefused, text: "no candidate is fit"},
		"relocate":                            {args: "replica relocate long-name-of-a-host.example --below a", code: exitOK, text: "Done: relocate long-name-of-a-host.example:3306 below a:3306"},
		"relocate replicas":                   {args: "replica relocate --replicas-of b --below a --dry-run --json", code: exitOK, text: `"server": "long-name`},
		"relocate without a source":           {args: "replica relocate b", code: exitError, text: "--below SOURCE"},
		"relocate an unknown server":          {args: "replica relocate x --below a", code: exitError, text: `server "x" is not in any cluster`},
		"stop refused":                        {node: refusing, args: "replica stop b", code: exitRefused, text: "no candidate is fit"},
		"servers":                             {args: "server", code: exitOK, text: "neutral"},
		"forgotten":                           {args: "server forget main d:3306", code: exitOK, text: "removed d:3306"},
		"node removed":                        {node: func(n *fakeNode) { n.status.Nodes[2].Role = "silent" }, args: "node remove r3 --force --yes", code: exitOK, text: "Removed r3"},
		"node removal not confirmed":          {args: "node remove r3", code: exitRefused, text: "add --yes"},
		"node removal refused":                {node: refusing, args: "node remove r3 --yes", code: exitRefused, text: "no candidate is fit"},
		"node confirm-fenced":                 {args: "node confirm-fenced proxy3", code: exitOK, text: "proxy3 is marked as fenced"},
		"node confirm-fenced, but it reports": {node: refusing, args: "node confirm-fenced proxy3", code: exitRefused, text: "no candidate is fit"},
		"first token":                         {args: "token create oncall --role operate --expires 30d", code: exitRefused, text: "the first token must have the admin role"},
		"no tokens":                           {args: "token list", code: exitOK, text: "No tokens"},
		"no role":                             {args: "token create oncall", code: exitError, text: "expected read, operate, admin, agent, site or drain"},
		"bad expiry":                          {args: "token create oncall --role admin --expires soon", code: exitError, text: "use a duration such as 30d"},
		"expiry in the past":                  {args: "token create oncall --role admin --expires 2020-01-01", code: exitError, text: "is not in the future"},
		"token exists":                        {node: refusing, args: "token create oncall --role admin", code: exitRefused, text: "create token oncall"},
		"token revoked":                       {args: "token revoke oncall", code: exitOK, text: "Revoked token oncall"},
		"run without file":                    {args: "run", code: exitError, text: "REMORA_CONFIG"},
		"config missing":                      {args: "config check /nonexistent.yaml", code: exitError, text: "nonexistent"},
	} {
		t.Run(name, func(t *testing.T) {
			node := leading()
			if c.node != nil {
				c.node(node)
			}
			cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}.run(t, strings.Fields(c.args)...).want(t, c.code, c.text)
		})
	}
}

func TestRequestsContainAllOptions(t *testing.T) {
	node := leading()
	node.history = [][]model.Recovery{{switchedOver(), failedOver()}}
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	c.run(t, "switchover", "main", "--to", "B", "--timeout", "7s", "--reason", "new kernel").want(t, exitOK)
	c.run(t, "recovery", "ack", "main", "main-41", "--comment", "seen").want(t, exitOK)
	c.run(t, "server", "drain", "--downtime-only", "main", "b:3306", "--for", "30m", "--reason", "disks").want(t, exitOK)
	c.run(t, "server", "forget", "main", "d:3307").want(t, exitOK)

	want := model.Request{ID: "S1", Kind: model.KindSwitchover, To: "b:3306", By: "alice (without login)",
		Reason: "new kernel", Timeout: ms(7000), MayCatchUp: true}
	if len(node.asked) != 1 || !reflect.DeepEqual(node.asked[0].Request, want) {
		t.Errorf("asked %+v, want %+v once", node.asked, want)
	}
	if got, want := node.acks[0], (api.AcknowledgeRequest{Recovery: "main-41", By: "alice (without login)",
		Comment: "seen"}); got != want {
		t.Errorf("acknowledged %+v, want %+v", got, want)
	}
	if got, want := node.downtimes[0], (api.DowntimeRequest{Server: "b:3306", For: ms(1_800_000), Reason: "disks",
		By: "alice (without login)"}); got != want {
		t.Errorf("downtime %+v, want %+v", got, want)
	}
	if node.forgotten[0] != "d:3307" {
		t.Errorf("forgot %s", node.forgotten[0])
	}
}

func TestAFleetWithoutClustersIsNotHealthy(t *testing.T) {
	node := leading()
	node.status.Clusters = nil
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	c.run(t, "status").want(t, exitUnhealthy, "The fleet has no clusters", "remora config apply")
}

func TestPauseAndResume(t *testing.T) {
	node := leading()
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	c.run(t, "pause", "main", "--for", "2h", "--reason", "disks").want(t, exitOK, "Paused cluster main until", "main-16")
	c.run(t, "pause", "--all", "--reason", "disks").want(t, exitOK, "remora resume --all")
	c.run(t, "resume", "main").want(t, exitOK, "Resumed cluster main")
	node.status.Clusters[0].Paused = &model.Paused{By: "bob", Reason: "storage", Fleet: true}
	c.run(t, "resume", "main").want(t, exitOK, "all clusters are paused by bob: storage. To end that pause, run: remora resume --all")
	node.status.Clusters[0].Paused.Other = &model.Paused{By: "ann", Reason: "disks"}
	c.run(t, "status", "main", "-v").want(t, exitOK,
		"all clusters, by bob: storage; by ann: disks. To end it: remora resume --all && remora resume main")
	c.run(t, "resume", "--all").want(t, exitOK, "Resumed all clusters except", "remora resume main")
	want := []string{"pause main for 2h0m0s: disks, alice (without login)", "pause  for 0s: disks, alice (without login)",
		"resume main: alice (without login)", "resume main: alice (without login)", "resume : alice (without login)"}
	if !slices.Equal(node.pauses, want) {
		t.Errorf("requests %q, want %q", node.pauses, want)
	}
	c.run(t, "pause", "main").want(t, exitError, "--reason is required;")
	c.run(t, "pause", "main", "--all", "--reason", "disks").want(t, exitError, "either main or --all")
}

func TestAFollowerForwards(t *testing.T) {
	leader := leading()
	leader.history = [][]model.Recovery{{switchedOver()}}
	follower := &fakeNode{name: "r2", leader: leader.serve(t)}
	cli{env: map[string]string{"REMORA_NODES": follower.serve(t)}}.run(t, "switchover", "main").want(t, exitOK,
		"a:3306 → b:3306")
	if len(leader.asked) != 1 || len(follower.asked) != 0 {
		t.Errorf("the leader was asked %d times, the follower %d times", len(leader.asked), len(follower.asked))
	}
}

// The first node executes the request, but its answer is lost. The command sends the request with
// the same ID to the second node, so that there is only one switchover.
func TestARepeatedRequestHasTheSameID(t *testing.T) {
	leader := leading()
	leader.history = [][]model.Recovery{{switchedOver()}}
	c := cli{transport: wire{"r1:3030": loseAnswers(1, leader.handler()), "r2:3030": leader.handler()}}
	c.run(t, "switchover", "main", "--node", "r1", "--node", "r2").want(t, exitOK, "a:3306 → b:3306")
	if len(leader.asked) != 2 || !reflect.DeepEqual(leader.asked[0], leader.asked[1]) {
		t.Errorf("asked %+v, want the same request twice", leader.asked)
	}
}

func TestARepeatedRejoinKeepsItsID(t *testing.T) {
	leader := leading()
	whole, lossy := leader.handler(), loseAnswers(1, leader.handler())
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(leader.rejoins) == 0 { // the dry run
			whole.ServeHTTP(w, r)
			return
		}
		lossy.ServeHTTP(w, r)
	})
	cli{transport: wire{"r1:3030": h, "r2:3030": h}}.
		run(t, "server", "rejoin", "main", "d:3306", "--clone", "--yes", "--node", "r1", "--node", "r2").want(t, 0)
	if sent := leader.rejoins; len(sent) != 3 || sent[1].ID == "" || sent[1].ID != sent[2].ID {
		t.Errorf("want a dry run and two requests with one ID, got %+v", sent)
	}
}

func TestAFailedRejoinSaysWhy(t *testing.T) {
	leader := leading()
	leader.rejoinFails = errors.New("the disk is full")
	cli{transport: wire{"r1:3030": leader.handler()}}.
		run(t, "server", "rejoin", "main", "d:3306", "--node", "r1").want(t, exitStopped, "The disk is full")
}

func TestADowntimeHasNoDryRun(t *testing.T) {
	cli{}.run(t, "server", "drain", "main", "d:3306", "--downtime-only", "--dry-run").want(t, 1, "nothing was changed")
}

// The first attempt has started the switchover, but its answer was lost. So the second attempt is
// refused. The command must recognise that its own switchover is running.
func TestARefusalOfARepeatedRequestIsNoFailure(t *testing.T) {
	leader := leading()
	leader.history = [][]model.Recovery{{switchedOver()}}
	leader.refused = &api.RefusedError{Message: "switchover S1 is open"}
	c := cli{transport: wire{"r1:3030": loseAnswers(1, leader.handler()), "r2:3030": leader.handler()}}
	c.run(t, "switchover", "main", "--node", "r1", "--node", "r2").want(t, exitOK, "a:3306 → b:3306")
}

func TestProgressShowsEachStepOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun, half, done := failedOver(), failedOver(), failedOver()
		begun.Intent.Request, half.Intent.Request, done.Intent.Request = "S1", "S1", "S1"
		begun.Outcome, begun.Steps = model.InProgress, nil
		half.Outcome, half.Steps = model.InProgress, half.Steps[:2]
		leader := leading()
		leader.reply = forced()
		// A new leader does not know the steps that were not committed.
		leader.history = [][]model.Recovery{{}, {begun}, {begun}, {half}, {begun}, {half}, {done}}
		o := cli{transport: wire{"127.0.0.1:3030": leader.handler()}}.run(t, "failover", "main", "--yes")
		o.want(t, exitOK)
		golden(t, "cli_failover", o.out)
	})
}

func TestWatchContinuesAfterErrors(t *testing.T) {
	for name, live := range map[string]bool{"watch_file": false, "watch_terminal": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
				defer cancel()
				node := leading()
				began, h := time.Now(), node.handler()
				net := wire{"r1:3030": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if time.Since(began) > 1500*time.Millisecond {
						w.WriteHeader(lostAnswer)
						return
					}
					h.ServeHTTP(w, r)
				})}
				o := cli{ctx: ctx, live: live, transport: net}.run(t, "topology", "main", "--watch", "--node", "r1:3030")
				o.want(t, exitOK)
				golden(t, name, o.out)
			})
		})
	}
}

func TestWatchWithJSONPrintsOneLineEachSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		o := cli{ctx: ctx, transport: wire{"r1:3030": leading().handler()}}.run(t, "status", "--watch", "--json", "--node",
			"r1")
		o.want(t, exitOK)
		lines := strings.Split(strings.TrimSpace(o.out), "\n")
		if len(lines) != 3 {
			t.Errorf("%d lines in 2.5s, want 3", len(lines))
		}
		for _, line := range lines {
			var s api.Status
			if err := json.Unmarshal([]byte(line), &s); err != nil || s.Leader != "r1" {
				t.Errorf("%q: %v", line, err)
			}
		}
	})
}

// An isolated node answers with its own view. The answer of a node that knows the leader is better.
func TestStatusPrefersANodeThatKnowsALeader(t *testing.T) {
	cutOff := &fakeNode{name: "r3", status: alone("r3")}
	net := wire{"r3:3030": cutOff.handler(), "r1:3030": leading().handler()}
	cli{transport: net}.run(t, "status", "--node", "r3", "--node", "r9", "--node", "r1").want(t, exitOK, "leader r1")
	cli{transport: net}.run(t, "status", "--node", "r9", "--node", "r3").want(t, exitOK, "leader r1") // r3 names r1
	cli{transport: wire{"r3:3030": cutOff.handler()}}.run(t, "status", "--node", "r3").want(t, exitUnhealthy,
		"the quorum is 2", "no response: connection refused")
}

func TestNodesAndTokenAreFound(t *testing.T) {
	file := filepath.Join(t.TempDir(), "remora.yaml")
	secret := filepath.Join(t.TempDir(), "token")
	text := strings.Replace(exampleYAML, "node: r1", "node: r2\napi: {token: {file: "+secret+"}}", 1)
	for path, text := range map[string]string{file: text, secret: "s3cret\n"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		flags flags
		env   map[string]string
		nodes string
		token string
	}{
		"default":                            {nodes: "127.0.0.1:3030"},
		"environment":                        {env: map[string]string{"REMORA_NODES": "a, b:99,", "REMORA_TOKEN": "t"}, nodes: "a:3030 b:99", token: "t"},
		"options have priority":              {flags: flags{nodes: []string{"c"}, tokenFile: secret}, env: map[string]string{"REMORA_NODES": "a", "REMORA_TOKEN": "t"}, nodes: "c:3030", token: "s3cret"},
		"configuration":                      {flags: flags{config: file}, nodes: "r2:3030 r1:3030 r3:3030", token: "s3cret"},
		"configuration from the environment": {env: map[string]string{"REMORA_CONFIG": file, "REMORA_TOKEN": "t"}, nodes: "r2:3030 r1:3030 r3:3030", token: "t"},
		"IPv6 and URL":                       {flags: flags{nodes: []string{"::1", "[::1]:9", "https://x/"}}, nodes: "[::1]:3030 [::1]:9 https://x/"},
	} {
		t.Run(name, func(t *testing.T) {
			c.flags.timeout = time.Second
			a := &app{flags: c.flags, getenv: func(key string) string { return c.env[key] }}
			f, err := a.fleet()
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(f.nodes, " "); got != c.nodes || f.token != c.token {
				t.Errorf("nodes %q, token %q; want %q, %q", got, f.token, c.nodes, c.token)
			}
		})
	}
}

func TestTheErrorContainsTheReasonOfEachNode(t *testing.T) {
	headless := &fakeNode{name: "r1"}
	o := cli{transport: wire{"r1:3030": headless.handler()}}.run(t, "cluster", "snapshot", "main", "--node", "r1", "--node", "r2")
	o.want(t, exitError)
	golden(t, "cli_no_node", o.err)
}

func TestAnalyzeReadsTheOutputOfSnapshot(t *testing.T) {
	node := leading()
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	snap := c.run(t, "cluster", "snapshot", "main")
	snap.want(t, exitOK, `"version": 1`)
	c.in = snap.out
	c.run(t, "cluster", "analyze", "-").want(t, exitOK, "Findings")
	var v model.Examination
	if err := json.Unmarshal([]byte(c.run(t, "cluster", "analyze", "-", "--json").out), &v); err != nil {
		t.Error(err)
	}
}

func TestConfigCommands(t *testing.T) {
	file := filepath.Join(t.TempDir(), "remora.yaml")
	if err := os.WriteFile(file, []byte(exampleYAML), 0o600); err != nil {
		t.Fatal(err)
	}
	// The servers of the example do not exist, which says nothing about the configuration.
	cli{}.run(t, "config", "check", file).want(t, exitOK, "Incomplete: "+file+" is valid")
	cli{}.run(t, "config", "check", file, "--offline").want(t, exitOK, "OK",
		"semi_sync; each commit waits for 1 acknowledgement")
	cli{}.run(t, "config", "check", file, "--json").want(t, exitOK, `"ok": true`)
	cli{}.run(t, "config", "show", file).want(t, exitOK, "anti_flap: 10m0s")
	cli{}.run(t, "config", "show", file, "--json").want(t, exitOK, `"anti_flap": "10m0s"`)
	bad := strings.Replace(strings.Replace(exampleYAML, "data_dir", "datadir", 1), "seeds", "seed", 1)
	if err := os.WriteFile(file, []byte(bad), 0o600); err != nil {
		t.Fatal(err)
	}
	cli{}.run(t, "config", "check", file).want(t, exitError, "unknown key datadir", "unknown key clusters.main.seed")
}
