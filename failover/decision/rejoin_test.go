package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

func TestPlanRejoin(t *testing.T) {
	diverged := func() *build { return primary("b").replica("c").orphan("a", has("", "0-1-105")) }
	saved := func() *build { return diverged().rescued("a", "0-1-105", "") }
	plain, discard, clone := failover.RejoinRequest{}, failover.RejoinRequest{Discard: true},
		failover.RejoinRequest{Clone: true}
	tests := []struct {
		name string
		b    *build
		who  string
		r    failover.RejoinRequest
		want string // the steps, or the text of the refusal
	}{
		{"contained", primary("b").replica("c").orphan("a"), "a", plain, "repoint a:3306 to b:3306"},
		{"contained, under any policy", primary("b").replica("c").orphan("a").policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinManual }), "a", plain, "repoint a:3306 to b:3306"},
		{"diverged", saved(), "a", plain, "refused divergent: a:3306 has 5 transactions that primary b:3306 does not have: 0-1-(101..105); these transactions are saved as SQL"},
		{"extra transactions are discarded", saved(), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions are saved before they are discarded", diverged(), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions are saved even if the policy saves none", diverged().repair(func(r *policy.Repair) { r.SaveErrant = false }), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions with an incomplete file are saved again", diverged().rescued("a", "0-1-105", "TRUNCATED"), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions with a complete file are saved again", saved().rescued("a", "0-1-105", "TRUNCATED"), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"no extra transactions to discard", primary("b").replica("c").orphan("a"), "a", discard, "repoint a:3306 to b:3306"},
		{"extra transactions of a replica are discarded", primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).rescued("b", "0-2-(1..101)", ""), "b", discard, "save errant transactions of b:3306, revert errant transactions on b:3306"},
		{"cloned from a replica", saved(), "a", clone, "save errant transactions of a:3306, clone a:3306 from c:3306"},
		{"cloned from the primary if no replica is healthy", saved().change("c", func(st *topology.State) { st.Sources[0].SQL = topology.ThreadNo }), "a", clone, "save errant transactions of a:3306, clone a:3306 from b:3306"},
		{"an empty server is cloned", primary("b").replica("c").orphan("a", has("", "")), "a", clone, "clone a:3306 from c:3306"},
		{"a broken replica is cloned", primary("b").replica("c").replica("d", failedBy(1236, 0)), "d", clone, "clone d:3306 from c:3306"},
		{"a healthy replica is not cloned", primary("b").replica("c").replica("d"), "d", clone, "refused contained"},
		{"a replica with a temporary error is not cloned", primary("b").replica("c").replica("d", failedBy(2013, 0)), "d", clone, "refused contained"},
		{"the primary", diverged(), "b", clone, "refused target: b:3306 is the primary"},
		{"an unknown server", diverged(), "x", clone, "refused target: x:3306 is not an instance"},
		{"a writable server", saved().change("a", func(st *topology.State) { st.ReadOnly = false }), "a", discard, "refused writable"},
		{"a server that cannot be read", saved().kill("a"), "a", discard, "refused stale"},
		{"the primary is dead", saved().kill("b"), "a", discard, "refused primary"},
		{"a server with replicas", saved().replica("d", under("a")), "a", discard, "refused replicas: a:3306 is still the replication source of d:3306"},
		{"discard and clone in one request", saved(), "a", failover.RejoinRequest{Discard: true, Clone: true}, "refused request"},
		{"a second request during the first", saved().rejoins("a", ""), "a", discard, "refused busy: the rejoin of a:3306 is already running (operation main-op1): clone"},
		{"again after a failure", saved().rejoins("a", "no disk"), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.r.Instance, tt.b.c.Policy.Clone.Command = at(tt.who), "copy"
			steps, refusal := repair.PlanRejoin(tt.b.assessed(), tt.r)
			got := failover.Stage(steps).String()
			if refusal != nil {
				got = "refused " + refusal.Rule + ": " + refusal.Message
			}
			if !strings.HasPrefix(got, tt.want) || refusal == nil && got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

// The dry run must refuse a rejoin that would fail.
func TestMariaDBIsNotClonedWithoutACommand(t *testing.T) {
	b := primary("b").replica("c").orphan("d", has("", ""))
	clone := failover.RejoinRequest{Instance: at("d"), Clone: true}
	if steps, no := repair.PlanRejoin(b.assessed(), clone); no == nil || no.Rule != "clone_command" {
		t.Errorf("%v, %v", steps, no)
	}
	if steps, no := repair.PlanRejoin(assess.Of(&b.onMySQL().c), clone); no != nil {
		t.Errorf("MySQL: %v, %v", steps, no)
	}
}

// No advice leads to a request that is refused.
func TestTheAdviceForADivergedServerIsPossible(t *testing.T) {
	b := primary("b", has("0-1-100", "0-1-100")).replica("c").orphan("a", has("0-1-105", "0-1-105"))
	for _, r := range []failover.RejoinRequest{{Instance: at("a")}, {Instance: at("a"), Clone: true}} {
		if _, no := repair.PlanRejoin(b.assessed(), r); no == nil || !strings.Contains(no.Remedy, "a backup of the primary") {
			t.Errorf("MariaDB without clone.command: %+v", no)
		}
	}
	b.c.Policy.Clone.Command = "copy"
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("a")}); no == nil ||
		no.Remedy != "revert the extra transactions with --discard. If that is not possible, replace all data with --clone" {
		t.Errorf("with clone.command: %+v", no)
	}
}

func (b *build) rejoins(name, err string) *build {
	op := failover.Operation{ID: "main-op1", Order: failover.Order{Kind: failover.RejoinServer, Instance: at(name)},
		State: failover.OperationRunning, StartedAt: noon.Add(-1e9), ChangedAt: noon.Add(-1e9), Message: err,
		Progress: failover.Progress{Activity: "clone"}}
	if err != "" {
		op.State = failover.OperationFailed
	}
	b.c.Operations = append(b.c.Operations, op)
	return b
}

func TestWhenADivergedServerIsCloned(t *testing.T) {
	auto := func(p *policy.Policy) { p.Rejoin = policy.RejoinClone }
	diverged := func() *build { return primary("b").replica("c").orphan("a", has("", "0-1-105")).policy(auto) }
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"not before the transactions are saved":  {diverged(), "save errant transactions of a:3306"},
		"cloned when the transactions are saved": {diverged().rescued("a", "0-1-105", ""), "clone a:3306 from c:3306"},
		"not if they are saved incompletely":     {diverged().rescued("a", "0-1-105", "TRUNCATED"), ""},
		"not by default":                         {diverged().rescued("a", "0-1-105", "").policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinAuto }), ""},
		"not if it may have unlogged rows": {diverged().rescued("a", "0-1-105", "").change("a", func(st *topology.State) {
			st.MayLoseCommits, st.Lost = true, gtid.MustParse("0-1-(106..110)")
		}), ""},
		"not a former primary that did not sync its commits": {diverged().rescued("a", "0-1-105", "").
			change("a", func(st *topology.State) { st.MayLoseCommits = true }), ""},
		"not if it syncs them only since its restart": {diverged().rescued("a", "0-1-105", "").with(func(c *failover.Case) {
			before := three().change("a", func(st *topology.State) { st.MayLoseCommits = true }).kill("a")
			endRecovery(c, &failover.Recovery{Intent: *Examine(assess.Of(&before.c)).Decision.Intent,
				Outcome: failover.Succeeded})
		}), ""},
		"not in downtime":                                         {diverged().rescued("a", "0-1-105", "").downtime("a"), ""},
		"not during another rejoin":                               {diverged().rescued("a", "0-1-105", "").rejoins("a", ""), ""},
		"an old primary without extra transactions follows":       {primary("b").replica("c").orphan("a").policy(auto), "repoint a:3306 to b:3306"},
		"a clone that failed is repeated":                         {primary("b").replica("c").replica("a").emptied("a").policy(auto), "clone a:3306 from c:3306"},
		"a failed clone stays if the policy is not clone":         {primary("b").replica("c").replica("a", failedBy(0, 1213)).emptied("a"), ""},
		"a failed clone because super_read_only is off is closed": {primary("b").replica("c").replica("a").emptied("a").onMySQL().change("a", func(st *topology.State) { st.ReadOnly, st.SuperReadOnly = true, false }), "set a:3306 read-only"},
		"not a replica of an unknown server":                      {primary("b").replica("c").replica("a", under("x"), has("", "0-1-105")).rescued("a", "0-1-105", "").policy(auto), ""},
		"not a replica with errant transactions":                  {primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).rescued("b", "0-2-101", "").policy(auto), ""},
	} {
		if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", name, got, tt.want)
		}
	}
}

// emptied simulates that a clone of a server has started and not ended.
func (b *build) emptied(name string) *build {
	b.ledger(at(name), func(r *failover.Record) {
		r.Cloning = &failover.Cloning{Donor: at("c"), Since: noon.Add(-time.Hour)}
	})
	return b
}

// A clone first deletes all data. After an interrupted clone, the server may still report its old
// GTIDs, and even replicate.
func TestAServerWithAnInterruptedCloneDoesNotCount(t *testing.T) {
	b := primary("a").replica("b").replica("c").emptied("b").serving("b", "c").policy(func(p *policy.Policy) {
		p.Clone.Command = "copy"
	})
	if got := readers(routing.ReadersOf(b.assessed())); got != "c" {
		t.Errorf("it serves reads: %s", got)
	}
	findings := diagnosis.Analyze(b.assessed())
	i := slices.IndexFunc(findings, func(f failover.Finding) bool {
		return f.Code == "RejoinFailed" &&
			f.Instance == at("b")
	})
	if i < 0 || !strings.Contains(findings[i].Message, "--restored") {
		t.Errorf("findings: %v", findings)
	}
	if steps, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b")}); no == nil ||
		no.Rule != "clone" {
		t.Errorf("it may rejoin as it is: %v, %v", steps, no)
	}
	if steps, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"),
		Restored: true}); no != nil ||
		steps[0].Act != failover.Repoint {
		t.Errorf("restored by hand, it may not rejoin: %v, %v", steps, no)
	}
	if _, no := repair.PlanRejoin(b.assessed(),
		failover.RejoinRequest{Instance: at("b"), Restored: true, Clone: true}); no == nil ||
		no.Rule != "request" {
		t.Errorf("restored, and cloned: %v", no)
	}
	if steps, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: true}); no != nil ||
		steps[0].Act != failover.Clone ||
		steps[0].Source != at("c") {
		t.Errorf("it is not cloned again: %v, %v", steps, no)
	}
	if d := decide(b.kill("a", "c")); d.Intent != nil {
		t.Errorf("it is promoted: %s", d.Message)
	}
	b.c.Request = &failover.Request{ID: "r", Kind: failover.KindFailover, To: at("b"), Force: true}
	if d := decide(b); d.Intent != nil {
		t.Errorf("it is promoted by force: %s", d.Message)
	}
}

func TestARejoiningInstanceIsNoCandidate(t *testing.T) {
	b := primary("a").replica("b").rejoins("b", "").kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil {
		t.Errorf("decided: %s", d.Message)
	}
}

func TestTheValuesForACloneCommand(t *testing.T) {
	o := policy.CloneOrder{Cluster: "main", Instance: "a:3306", Donor: "[::1]:3307", Primary: "b:3306"}
	got := o.Expand("x {instance} {donorHost} {donorPort} {primaryHost} {cluster} ${HOME}")
	if got != "x a:3306 ::1 3307 b main ${HOME}" {
		t.Errorf("expanded: %q", got)
	}
	env := strings.Join(o.Environment(), " ")
	if !strings.Contains(env, "REMORA_DONOR_PORT=3307") || !strings.Contains(env, "REMORA_INSTANCE=a:3306") {
		t.Errorf("environment: %q", env)
	}
	p := policy.Default()
	p.Clone.Command = "x {instance} ${HOME} {host}"
	err := p.Validate()
	if err == nil || !strings.Contains(err.Error(), "clone.command: invalid value {host}; expected") ||
		strings.Contains(err.Error(), "HOME") {
		t.Errorf("%v", err)
	}
}

func TestAFailedDonorIsNotUsedAgain(t *testing.T) {
	b := primary("a").replica("b").orphan("c", has("", "0-1-100,0-3-101")).onMySQL()
	ask := failover.RejoinRequest{Instance: at("c"), Clone: true, AllowDataLoss: true}
	donor := func() topology.Addr {
		t.Helper()
		steps, no := repair.PlanRejoin(b.assessed(), ask)
		if no != nil || steps[len(steps)-1].Act != failover.Clone {
			t.Fatalf("%v, %v", steps, no)
		}
		return steps[len(steps)-1].Source
	}
	if got := donor(); got != at("b") {
		t.Errorf("the donor is %s", got)
	}
	b.c.RepairAttempts = []failover.RepairAttempt{{Step: failover.Step{Act: failover.Clone, Target: at("c"),
		Source: at("b")}.String(), Instance: at("c"),
		Count: 1, First: noon, Last: noon, Error: "no plugin"}}
	if got := donor(); got != at("a") {
		t.Errorf("after it failed the donor is %s", got)
	}
}

// After an interrupted clone, the acknowledgements of a server do not count, because its data are
// gone. Remora must still consider transactions that only this server had acknowledged.
func TestAServerWithAnInterruptedCloneDoesNotAcknowledge(t *testing.T) {
	four := func() *build { return primary("a").replica("b").replica("c").replica("d").semiSync(1).emptied("b") }
	if d := decide(four().kill("a")); d.Intent != nil || !slices.Equal(refused(d), []string{"durability"}) {
		t.Errorf("with b attached to the end: %s", d.Message)
	}
	if d := decide(four().attached(2, "c", "d").kill("a")); d.Intent == nil {
		t.Errorf("the primary waited for others since: %s", d.Message)
	}
	b := four()
	steps := repair.Repairs(b.assessed())
	i := slices.IndexFunc(steps, func(s failover.Step) bool {
		return s.Act == failover.SetSemiSync &&
			s.Target == at("b")
	})
	if i < 0 || steps[i].SemiSync.Replica {
		t.Errorf("repairs are %v", steps)
	}
	b = primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo)).replica("c").semiSync(1).emptied("b")
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != "" {
		t.Errorf("one that receives nothing is left alone: %s", got)
	}
}

func TestReadsAreWithdrawnBeforeAClone(t *testing.T) {
	b := primary("a").replica("b").serving("b")
	through := func(want ...string) {
		t.Helper()
		if got, _ := routing.NodesStillReading(&b.c.Snapshot, at("b")); !slices.Equal(got, want) {
			t.Errorf("reads go through %v, want %v", got, want)
		}
	}
	through("s1", "s2", "s3")
	b.c.Snapshot.Route.Readers = nil
	b.c.Snapshot.Route.Epoch++
	b.c.Snapshot.Proxies[0].Epoch++
	b.c.Snapshot.Proxies[1].LeaseExpired = true
	through("s3")
}

// If replication has stopped with a permanent error, a plain rejoin is refused, because the error
// would return.
func TestAPlainRejoinDoesNotRepeatAnError(t *testing.T) {
	for name, c := range map[string]struct {
		b       *build
		r       failover.RejoinRequest
		refused bool
	}{
		"a duplicate key": {primary("a").replica("b", failedBy(0, 1062)), failover.RejoinRequest{}, true},
		"a duplicate key that someone has corrected": {primary("a").replica("b", failedBy(0, 1062)), failover.RejoinRequest{Restored: true}, false},
		"a duplicate key before a clone":             {primary("a").replica("b", failedBy(0, 1062)), failover.RejoinRequest{Clone: true}, false},
		"a deadlock":                                 {primary("a").replica("b", failedBy(0, 1213)), failover.RejoinRequest{}, false},
		"a refused login":                            {primary("a").replica("b", failedBy(1045, 0)), failover.RejoinRequest{}, false},
		"no error":                                   {primary("a").replica("b"), failover.RejoinRequest{}, false},
	} {
		c.r.Instance = at("b")
		if no := repair.FailsAgain(assess.Of(&c.b.c), c.r); (no != nil) != c.refused {
			t.Errorf("%s: %v", name, no)
		}
	}
}

// CLONE shuts mysqld down at its end. An operator may have to start it.
func TestTheFindingAsksToStartAServerAfterItsClone(t *testing.T) {
	down := primary("a").replica("b").replica("c").rejoins("b", "").kill("b")
	for _, began := range []bool{false, true} {
		if began {
			down.ledger(at("b"), func(r *failover.Record) { r.Cloning = &failover.Cloning{Donor: at("c"), Since: noon} })
		}
		said := ""
		for _, x := range diagnosis.Analyze(assess.Of(&down.c)) {
			if x.Code == "RejoinUnderWay" {
				said = x.Message
			}
		}
		if said == "" || strings.Contains(said, "start it") != began {
			t.Errorf("a clone has begun: %t: %q", began, said)
		}
	}
}
