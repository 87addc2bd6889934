package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// record saves the incomplete instances in the case, as the ledger does.
func (b *build) record(t *testing.T, want ...string) *build {
	t.Helper()
	list, changed := doubtsAfter(&b.c)
	b.c.Records = b.c.Records.WithDoubts(list)
	var got []string
	for _, x := range list {
		if !x.IsEnded {
			got = append(got, x.Instance.Host())
		}
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("recorded are %v, want %v", got, want)
	}
	if _, again := doubtsAfter(&b.c); changed && again {
		t.Error("it is recorded again and again")
	}
	return b
}

func reset(st *topology.State) { st.Lost, st.Executed = gtid.MustParse("0-1-100"), gtid.Set{} }

// After RESET MASTER on the primary, the replicas skip new transactions with known numbers. They
// stay incomplete, even if the numbers of both are equal again.
func TestReplicasOfAPrimaryThatWasResetAreNotPromoted(t *testing.T) {
	b := primary("a").replica("b").replica("c").record(t).change("a", reset).policy(func(p *policy.Policy) {
		p.Clone.Command = "copy"
	})
	found := diagnosis.Analyze(b.assessed())
	if len(found) == 0 || found[0].Code != "PrimaryHistoryShortened" {
		t.Errorf("found are %v", found)
	}
	b.record(t, "b", "c")
	b.change("a", func(st *topology.State) {
		st.Lost, st.Executed = gtid.Set{}, gtid.MustParse("0-1-100")
	}).record(t, "b", "c")
	for _, r := range []failover.Request{{ID: "s", Kind: failover.KindSwitchover},
		{ID: "s", Kind: failover.KindSwitchover, To: at("b")}} {
		b.ask(r)
		if d := Decide(b.assessed(), nil); d.Intent != nil ||
			!strings.Contains(toJSON(d.Refusals), "may differ from those on primary a:3306") {
			t.Errorf("%+v: %s", r, d.Message)
		}
	}
	b.c.Request = nil
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b")}); no == nil ||
		no.Rule != "incomplete" {
		t.Errorf("b rejoins: %v", no)
	}
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: true}); no == nil ||
		no.Rule != "last_copy" {
		t.Errorf("b may have rows that the primary has lost, and is cloned: %v", no)
	}
	if steps, no := repair.PlanRejoin(b.assessed(),
		failover.RejoinRequest{Instance: at("b"), Clone: true, AllowDataLoss: true}); no != nil ||
		steps[0].Source != at("a") {
		t.Errorf("b is cloned by %v, %v", steps, no)
	}
	b.kill("a")
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil {
		t.Error(d.Message)
	}
	// After a forced promotion of b, b and c have the same rows, and a differs.
	b.ask(failover.Request{ID: "f", Kind: failover.KindFailover, Force: true, To: at("b")}).begin()
	for b.c.Intent != nil {
		b.perform(plan.Remaining(b.assessed())[0])
	}
	b.returns("a")
	for _, s := range repair.Repairs(b.assessed()) {
		if s.Act == failover.Repoint && s.Target == at("a") {
			t.Errorf("it would %s: %s", s, s.Reason)
		}
	}
	if f := b.assessed(); f.RowsMayDiffer(at("c"), at("b")) != nil ||
		f.RowsMayDiffer(at("a"), at("b")) == nil {
		t.Error("c is apart from b, or a is not")
	}
}

func TestAPrimaryWithAClosedBinaryLogIsReported(t *testing.T) {
	b := primary("a").replica("b").change("a", func(st *topology.State) { st.LogClosed, st.LogBin = true, false })
	if found := diagnosis.Analyze(b.assessed()); len(found) == 0 || found[0].Code != "PrimaryLogClosed" {
		t.Errorf("found are %v", found)
	}
	b.record(t, "b")
	b.c.Records.Of(at("b")).Doubts[0].IsEnded = true // the log is still closed, but it must not be recorded again
	b.record(t)
	b.change("a", func(st *topology.State) { st.LogClosed = false }).record(t)
	if len(b.c.Records.Doubts()) != 0 {
		t.Errorf("what is over stays recorded: %v", b.c.Records.Doubts())
	}
}

// After a power failure, the primary has lost transactions that were not synced to disk. No replica
// has them, so no replica is incomplete.
func TestReplicasAreCompleteWithoutLostTransactions(t *testing.T) {
	lost := func(st *topology.State) {
		st.Lost, st.Executed = gtid.MustParse("0-1-(96..100)"), gtid.MustParse("0-1-95")
	}
	primary("a").replica("b", has("0-1-95", "0-1-95")).pass(time.Second).change("a", lost).record(t)
}

// Such transactions are not errant, so Remora cannot save them.
func TestAServerThatReusedLostGTIDsIsNotCloned(t *testing.T) {
	b := primary("a").replica("c").orphan("b").policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
		change("b", func(st *topology.State) {
			st.Executed, st.Lost = gtid.MustParse("0-1-91"), gtid.MustParse("0-1-(91..100)")
		})
	b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("b"), Primary: at("a"),
		Reason: failover.OwnTransactionsSkipped}})
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: true}); no == nil ||
		no.Rule != "last_copy" {
		t.Errorf("b is cloned: %v", no)
	}
}

// A power failure or a reset can remove transactions from the binary log that the tables still
// contain.
func TestAServerThatLostItsOwnTransactionsIsNotCloned(t *testing.T) {
	for _, isUnsynced := range []bool{true, false} {
		b := primary("a").replica("c").orphan("b").policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
			change("b", func(st *topology.State) { st.MayLoseCommits = isUnsynced })
		b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("b"), Primary: at("a"),
			Reason: failover.OwnTransactionsSkipped}})
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: true})
		if no == nil || no.Rule != "last_copy" {
			t.Errorf("unsynced: %t, refusal: %v", isUnsynced, no)
		}
		if _, no := repair.PlanRejoin(assess.Of(&b.emptied("b").c), failover.RejoinRequest{Instance: at("b"),
			Clone: true}); no != nil {
			t.Errorf("an interrupted clone cannot be repeated: %v", no)
		}
	}
}

// The ledger no longer says that b was the primary, but the GTIDs of the primary do.
func TestAnEarlierPrimaryWithConflictingRowsIsNotCloned(t *testing.T) {
	b := primary("a").replica("c").replica("b", failedBy(0, 1062)).
		policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
	request := failover.RejoinRequest{Instance: at("b"), Clone: true}
	if _, no := repair.PlanRejoin(b.assessed(), request); no != nil {
		t.Errorf("b has never been the primary: %v", no)
	}
	b.inst("a").State.ServerID, b.inst("b").State.ServerID = b.inst("b").State.ServerID, b.inst("a").State.ServerID
	if _, no := repair.PlanRejoin(b.assessed(), request); no == nil || no.Rule != "last_copy" {
		t.Errorf("b is cloned: %v", no)
	}
}

// MariaDB skips its own transactions when they return, and its position then includes them.
func TestARestartedPrimaryInARingStaysReadOnly(t *testing.T) {
	b := ring().change("a", func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
	w := Examine(b.assessed()).Writes
	if steps := repair.Repairs(b.assessed()); len(steps) > 0 || !strings.Contains(w.Cause, "it replicates from b:3306") ||
		!strings.Contains(todo(w.Actions), "remove_source a:3306") {
		t.Errorf("repairs: %v; %+v", steps, w)
	}
	b.c.Policy.Repair.ReadOnlyPrimary = policy.ReadOnlyAlways
	b.c.ObservedWriter.Since = noon.Add(time.Hour)
	if steps := repair.Repairs(b.assessed()); len(steps) > 0 {
		t.Errorf("a leader that was elected long after the restart repairs: %v", steps)
	}
}

func TestAnUnreadableReplicaLeavesAWayToMakeThePrimaryWritable(t *testing.T) {
	b := primary("a").replica("b").change("a", func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
	b.inst("b").Reach, b.inst("b").State = topology.Stuck, nil
	if w := Examine(b.assessed()).Writes; todo(w.Actions) != "fix b:3306, force_writable a:3306" {
		t.Errorf("%+v", w)
	}
}

func TestAReplicaOfAStoppedSourceFinishesItsReads(t *testing.T) {
	b := three().replica("d", under("b")).serving("c", "d").
		change("b", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo })
	if readers := routing.ReadersOf(b.assessed()); len(readers) != 2 || readers[1].Addr != at("d") || !readers[1].Leaving {
		t.Errorf("the readers are %v", readers)
	}
}

func TestAReplicaWithALongDelayGetsNoReads(t *testing.T) {
	b := three().serving("b", "c").
		change("b", func(st *topology.State) { st.Sources[0].Delay = topology.Duration(time.Hour) })
	if got := readers(routing.ReadersOf(b.assessed())); got != "b(leaving) c" {
		t.Errorf("the readers are %s", got)
	}
}

// The replica has skipped transactions whose GTIDs it has, so nobody can save or count them.
func TestTheLossAfterThePromotionOfAnIncompleteReplicaIsNeverExact(t *testing.T) {
	b := primary("a").replica("b").kill("a").begin()
	b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("b"), Primary: at("a"),
		Reason: failover.HistoryShortened}})
	r := failover.Recovery{Intent: *b.c.Intent, Outcome: failover.Succeeded, Lost: append(b.assessed().LostTransactions(),
		failover.LostPart{Set: gtid.MustParse("0-1-30"), Certainty: failover.LossExact})}
	if got := r.Loss().Summary; !strings.HasPrefix(got, "an estimated 30") {
		t.Errorf("the loss is %q", got)
	}
}

func TestACloneDoesNotEndTheLossWhileThePrimaryLogsTooLittle(t *testing.T) {
	for reason, isLoss := range map[failover.DoubtReason]bool{
		failover.LogWasFiltered: true, failover.LogWasClosed: true, failover.HistoryShortened: false,
	} {
		b := primary("a").replica("b").kill("a").begin()
		b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("b"), Primary: at("a"), Reason: reason,
			IsEnded: true}})
		lost := b.assessed().LostTransactions()
		if slices.ContainsFunc(lost, func(x failover.LostPart) bool {
			return x.Instance == "" &&
				x.Certainty == failover.LossPossible
		}) != isLoss {
			t.Errorf("%s: %v", reason, lost)
		}
	}
}

func TestAServerWithATruncatedLogIsRecordedAndKeepsItsRows(t *testing.T) {
	b := primary("a").replica("c").orphan("b").policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
		change("b", func(st *topology.State) { st.LogTruncated = true }).record(t, "b")
	for isClone, rule := range map[bool]string{false: "incomplete", true: "last_copy"} {
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: isClone})
		if no == nil || no.Rule != rule {
			t.Errorf("clone %t: %v", isClone, no)
		}
	}
}

func TestReplicasBelowAFilterLackRows(t *testing.T) {
	filter := func(st *topology.State) { st.BinlogFilters = "binlog_ignore_db=shop" }
	chain := func() *build {
		return primary("a").replica("b").replica("c", under("b")).replica("d", under("c")).replica("e").change("b", filter)
	}
	chain().record(t, "c", "d")
	chain().change("a", filter).record(t) // no replica is meant to have these rows
	skips := with(func(st *topology.State) { st.Sources[0].Filters = "ignore_db=shop" })
	primary("a").replica("b", skips).replica("c", under("b")).replica("d", under("b"), skips).record(t, "c")
}

func TestNoSymptomIsNeededToProtectALastCopy(t *testing.T) {
	lacks := func(instance, primary string, reason failover.DoubtReason) func(*failover.Case) {
		return func(c *failover.Case) {
			c.Records = c.Records.WithDoubts(append(c.Records.Doubts(),
				failover.Doubt{Instance: at(instance), Primary: at(primary), Reason: reason}))
		}
	}
	broken := func() *build { return primary("a").replica("c").replica("b", failedBy(1236, 0)) }
	for name, b := range map[string]*build{
		"an unsynced former primary": broken().with(func(c *failover.Case) {
			endRecovery(c, &failover.Recovery{Intent: failover.Intent{From: at("b"), WasUnsynced: true}})
		}),
		"a former primary whose log was closed": broken().with(lacks("a", "b", failover.LogWasClosed)),
		"a primary that was below a filter":     broken().with(lacks("a", "c", failover.SourceWasFiltered)),
		"both were below other filters": broken().with(lacks("a", "c", failover.SourceWasFiltered)).
			with(lacks("b", "c", failover.SourceWasFiltered)),
		"the primary was restored while no sidecar ran": broken().change("b", func(st *topology.State) {
			st.Sources[0].IOError = "requested to start from GTID 0-1-100, which is not in the master's binlog"
		}),
		"both have parts of a lost history": broken().with(lacks("a", "c", failover.HistoryShortened)).
			with(lacks("b", "c", failover.HistoryShortened)),
		"both have parts of a truncated log": broken().with(lacks("a", "c", failover.PrimaryLogWasTruncated)).
			with(lacks("b", "c", failover.PrimaryLogWasTruncated)),
		"both lack rows of each other": broken().with(lacks("b", "a", failover.LogWasClosed)).
			with(lacks("a", "b", failover.LogWasClosed)),
		"a truncated log as the second reason": broken().with(lacks("b", "a", failover.SourceWasFiltered)).
			change("b", func(st *topology.State) { st.LogTruncated = true }).
			with(func(c *failover.Case) { c.Records = recordsAfter(c) }).
			change("b", func(st *topology.State) { st.LogTruncated = false }),
	} {
		b.policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
		request := failover.RejoinRequest{Instance: at("b"), Clone: true}
		if _, no := repair.PlanRejoin(b.assessed(), request); no == nil || no.Rule != "last_copy" {
			t.Errorf("%s: b is cloned: %v", name, no)
		}
		request.AllowDataLoss = true
		if _, no := repair.PlanRejoin(b.assessed(), request); no != nil {
			t.Errorf("%s: %v", name, no)
		}
	}
}

func TestARelayLogWithTheLastCopyIsNotDiscarded(t *testing.T) {
	for received, isKept := range map[string]bool{"0-1-100": false, "0-1-105": true} {
		b := primary("b").orphan("a").replica("c", under("a"), has(received, "0-1-90")).kill("a")
		repairs := failover.Stage(repair.Repairs(b.assessed())).String()
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("c")})
		if strings.Contains(repairs, "repoint c") == isKept || (no != nil) != isKept {
			t.Errorf("received %s: repairs %q, refusal %v", received, repairs, no)
		}
		if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("c"),
			AllowDataLoss: true}); no != nil {
			t.Error(no)
		}
	}
}

func TestAClosedBinaryLogIsRecordedDespiteAnEarlierRecordAndPreventsAClone(t *testing.T) {
	b := primary("a").replica("b").change("a", func(st *topology.State) { st.LogClosed = true })
	b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("b"), Primary: at("a"),
		Reason:  failover.SourceWasFiltered,
		IsEnded: true}})
	b.record(t, "b")
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: true}); no == nil ||
		no.Rule != "primary" {
		t.Errorf("b is cloned: %v", no)
	}
}

func TestAReplicaBelowAFilterIsNoDonor(t *testing.T) {
	b := primary("a").replica("b", has("0-1-90", "0-1-90")).replica("c").kill("a")
	b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("c"), Primary: at("a"),
		Reason: failover.SourceWasFiltered}})
	if ch := promotion.Choose(b.assessed(), promotion.Criteria{Kind: failover.KindFailover}); ch.Donor != nil {
		t.Errorf("the donor is %s", ch.Donor.Addr)
	}
}

func TestTheAdviceForAReadOnlyPrimaryNamesAReplicaThatHasMore(t *testing.T) {
	b := primary("a").replica("b", has("0-1-105", "0-1-105")).
		change("a", func(st *topology.State) { st.ReadOnly = true }).
		policy(func(p *policy.Policy) { p.Repair.ReadOnlyPrimary = policy.ReadOnlyNever })
	if w := Examine(b.assessed()).Writes; !strings.HasPrefix(todo(w.Actions), "failover b:3306") {
		t.Errorf("%+v", w)
	}
}

func TestARelayLogWithoutALastCopyDoesNotPreventARejoin(t *testing.T) {
	missed := func(received, executed string) *build {
		return primary("b").orphan("a").replica("c", under("a"), has(received, executed)).kill("a")
	}
	for name, b := range map[string]*build{
		"saved and reverted":                missed("0-1-105", "0-1-100").rescued("c", "0-1-105", ""),
		"an errant transaction and backlog": missed("0-1-100", "0-1-90,1-3-1"),
	} {
		if f := b.assessed(); f.HasLastCopyInRelayLog(f.Server(at("c"))) {
			t.Error(name)
		}
	}
}

func TestNoCloneWhileThePrimaryKeepsItsFilters(t *testing.T) {
	for filters, isRefused := range map[string]bool{"binlog_ignore_db=shop": true, "": false} {
		b := primary("a").replica("b").change("a", func(st *topology.State) { st.BinlogFilters = filters }).
			policy(func(p *policy.Policy) { p.Clone.Command, p.Rejoin = "copy", policy.RejoinClone })
		b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("b"), Primary: at("a"),
			Reason: failover.LogWasFiltered}})
		_, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("b"), Clone: true})
		if (no != nil) != isRefused {
			t.Errorf("filters %q: %v", filters, no)
		}
		b.ledger(at("b"), func(r *failover.Record) { r.Cloning = &failover.Cloning{Donor: at("a")} })
		steps := repair.Repairs(b.assessed())
		if slices.ContainsFunc(steps, func(s failover.Step) bool { return s.Act == failover.Clone }) == isRefused {
			t.Errorf("filters %q: the repairs are %v", filters, steps)
		}
		b.kill("a").inst("a").State = nil // the sidecars have restarted since
		if steps := repair.Repairs(b.assessed()); len(steps) > 0 {
			t.Errorf("without a primary, the repairs are %v", steps)
		}
	}
}

func TestAResetHistoryIsRestoredOnlyIfTheDatabasesExist(t *testing.T) {
	all := func(s gtid.Set) gtid.Set { return s }
	for name, tt := range map[string]struct {
		databases []string
		listed    time.Duration // after the last reading of the primary
		known     func(gtid.Set) gtid.Set
		isAdvised bool
	}{
		"a reset":               {[]string{"mysql", "shop"}, time.Second, all, true},
		"a part of the history": {[]string{"mysql", "shop"}, time.Second, gtid.Set.Ends, false},
		"an interrupted clone":  {[]string{"mysql"}, time.Second, all, false},
		"an old list":           {[]string{"mysql", "shop"}, -time.Second, all, false},
	} {
		b := primary("a").replica("b").onMySQL().kill("a").change("b", func(st *topology.State) {
			st.Executed, st.Sources[0].Forgotten = gtid.Set{}, tt.known(st.Executed)
		})
		b.c.ServerTests = []failover.ServerTest{{Instance: at("a"), Databases: []string{"mysql", "shop"}},
			{Instance: at("b"), Databases: tt.databases, ListedAt: b.inst("a").ReadAt.Add(tt.listed)}}
		w := diagnosis.ClientWrites(b.assessed())
		if strings.Contains(todo(w.Actions), "restore_gtids") != tt.isAdvised || w.Actions[0].Kind != advice.StartServer {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestAFailoverThatLosesItsLastCandidateHasARemedy(t *testing.T) {
	b := primary("a").replica("b").kill("a").begin().pass(10*time.Second).change("b", func(st *topology.State) {
		st.BinlogFilters, st.Sources[0].IO = "binlog_ignore_db=shop", topology.ThreadNo
	})
	for n := range b.c.Snapshot.Proxies {
		p := &b.c.Snapshot.Proxies[n]
		p.Epoch, p.Mode = b.c.Intent.Epoch, topology.Fenced
	}
	if w := diagnosis.ClientWrites(b.assessed()); todo(w.Actions) != "start_server a:3306, failover b:3306" {
		t.Errorf("%#v; the plan is %v", w, Examine(b.assessed()).Plan)
	}
}

func TestARollbackLosesOnlyWhatThePrimaryHadNotFlushed(t *testing.T) {
	for _, tt := range []struct {
		isUnsynced, isLoss bool
		run                string
	}{{true, true, "2"}, {false, false, "2"}, {true, false, "1"}} {
		b := primary("a").replica("b").semiSync(1).
			change("a", func(st *topology.State) { st.Boot = tt.run })
		b.c.Intent = &failover.Intent{Kind: failover.KindFailover, From: at("a"), To: at("b"),
			At: b.c.Snapshot.TakenAt.Add(-time.Minute), WasUnsynced: tt.isUnsynced}
		if lost := b.assessed().LostDespiteRollback(); (len(lost) > 0) != tt.isLoss {
			t.Errorf("%+v: %v", tt, lost)
		}
	}
}

func TestALostTailMattersOnlyIfThePrimaryLacksIt(t *testing.T) {
	for tail, want := range map[string][]string{"0-1-(91..100)": nil, "0-2-(101..110)": {"b"}} {
		primary("a").replica("c").orphan("b").
			change("b", func(st *topology.State) { st.LostTail = gtid.MustParse(tail) }).record(t, want...)
	}
}

func TestAllReplicasMayLackTheRowsThatThePrimaryLostFromItsLog(t *testing.T) {
	crashed := func(run string, readOnly bool) *build {
		return three().kill("c").change("a", func(st *topology.State) {
			st.LostTail, st.Boot, st.ReadOnly = gtid.MustParse("0-1-(101..110)"), run, readOnly
		})
	}
	crashed("2", false).record(t, "b", "c")
	crashed("2", true).record(t)  // a failover may follow
	crashed("1", false).record(t) // it crashed before its promotion
}

func TestAForcedPromotionNamesTheServersThatWouldSkipErrantTransactions(t *testing.T) {
	errant := has("0-1-100", "0-1-100,0-2-91")
	loose := with(func(st *topology.State) { st.GTIDStrict = false })
	cluster := func() *build { return primary("a").replica("b", errant, loose).replica("c") }
	harmless := cluster().rescued("b", "0-2-91", "")
	harmless.c.Rescued[0].Transactions, harmless.c.Rescued[0].Idle = 0, 1
	strict := func() *build { return primary("a").replica("b", errant).rescued("b", "0-2-(91)", "") }
	unread := strict().savedAgo(time.Second).kill("a")
	unread.inst("a").State = nil
	for name, tt := range map[string]struct {
		b    *build
		kind failover.Kind
		want string
	}{
		"failover":                       {cluster().kill("a"), failover.KindFailover, "a c"},
		"switchover":                     {cluster(), failover.KindSwitchover, "a c"},
		"a replica is down":              {cluster().replica("d").kill("d"), failover.KindSwitchover, "a c d"},
		"its own replica has them":       {cluster().replica("d", under("b"), errant, loose), failover.KindSwitchover, "a c"},
		"an open failover":               {cluster().kill("a").begin(), failover.KindFailover, "a c"},
		"strict mode is on again":        {strict().savedAgo(time.Second), failover.KindSwitchover, "a"},
		"the primary was never read":     {unread, failover.KindFailover, "a"},
		"an earlier primary lacked them": {strict().savedAgo(24 * time.Hour), failover.KindSwitchover, ""},
		"they change no rows":            {harmless, failover.KindSwitchover, ""},
		"the policy tolerates them": {cluster().policy(func(p *policy.Policy) { p.Errant = policy.ErrantTolerate }),
			failover.KindSwitchover, ""},
		"they have their own domain": {primary("a").replica("b", has("0-1-100", "0-1-100,2-2-5")), failover.KindSwitchover, ""},
		"MySQL sends what is missing": {primary("a").replica("b").oracle(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1"}),
			failover.KindSwitchover, ""},
	} {
		c := &tt.b.ask(failover.Request{ID: "r", Kind: tt.kind, To: at("b"), Force: true}).c
		d := Decide(assess.Of(c), diagnosis.Analyze(assess.Of(c)))
		if d.Intent == nil {
			t.Errorf("%s: %s", name, d.Message)
			continue
		}
		var got []string
		for _, a := range d.Intent.LackingErrant {
			got = append(got, a.Host())
		}
		warns := strings.Contains(strings.Join(d.Loss, ""), "may never receive the errant transactions of b:3306")
		if strings.Join(got, " ") != tt.want || warns != (tt.want != "") {
			t.Errorf("%s: got %q, want %q; the expected loss is %q", name, got, tt.want, d.Loss)
		}
	}
}
