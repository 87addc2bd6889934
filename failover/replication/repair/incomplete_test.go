package repair_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// Such transactions are not errant, so Remora cannot save them.
func TestAServerThatReusedLostGTIDsIsNotCloned(t *testing.T) {
	b := scene.Primary("a").Replica("c").Orphan("b").Policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
		Change("b", func(st *topology.State) {
			st.Executed, st.Lost = gtid.MustParse("0-1-91"), gtid.MustParse("0-1-(91..100)")
		})
	b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("b"), Primary: scene.At("a"),
		Reason: model.OwnTransactionsSkipped}})
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Clone: true}); no == nil ||
		no.Rule != "last_copy" {
		t.Errorf("b is cloned: %v", no)
	}
}

// A power failure or a reset can remove transactions from the binary log that the tables still
// contain.
func TestAServerThatLostItsOwnTransactionsIsNotCloned(t *testing.T) {
	for _, isUnsynced := range []bool{true, false} {
		b := scene.Primary("a").Replica("c").Orphan("b").Policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
			Change("b", func(st *topology.State) { st.MayLoseCommits = isUnsynced })
		b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("b"), Primary: scene.At("a"),
			Reason: model.OwnTransactionsSkipped}})
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Clone: true})
		if no == nil || no.Rule != "last_copy" {
			t.Errorf("unsynced: %t, refusal: %v", isUnsynced, no)
		}
		if _, no := repair.PlanRejoin(assess.Of(&b.Emptied("b").Case), model.RejoinRequest{Server: scene.At("b"),
			Clone: true}); no != nil {
			t.Errorf("an interrupted clone cannot be repeated: %v", no)
		}
	}
}

// The ledger no longer says that b was the primary, but the GTIDs of the primary do.
func TestAnEarlierPrimaryWithConflictingRowsIsNotCloned(t *testing.T) {
	b := scene.Primary("a").Replica("c").Replica("b", scene.FailedBy(0, 1062)).
		Policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
	request := model.RejoinRequest{Server: scene.At("b"), Clone: true}
	if _, no := repair.PlanRejoin(b.Assessed(), request); no != nil {
		t.Errorf("b has never been the primary: %v", no)
	}
	b.Inst("a").State.ServerID, b.Inst("b").State.ServerID = b.Inst("b").State.ServerID, b.Inst("a").State.ServerID
	if _, no := repair.PlanRejoin(b.Assessed(), request); no == nil || no.Rule != "last_copy" {
		t.Errorf("b is cloned: %v", no)
	}
}

// MariaDB skips its own transactions when they return, and its position then includes them.
func TestARestartedPrimaryInARingStaysReadOnly(t *testing.T) {
	b := scene.Ring().Change("a", func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
	w := explain.Examine(b.Assessed()).Writes
	if steps := repair.Repairs(b.Assessed()); len(steps) > 0 || !strings.Contains(w.Cause, "it replicates from b:3306") ||
		!strings.Contains(scene.Actions(w.Actions), "remove_source a:3306") {
		t.Errorf("repairs: %v; %+v", steps, w)
	}
	b.Case.Policy.Repair.ReadOnlyPrimary = policy.ReadOnlyAlways
	b.Case.ObservedWriter.Since = scene.Noon.Add(time.Hour)
	if steps := repair.Repairs(b.Assessed()); len(steps) > 0 {
		t.Errorf("a leader that was elected long after the restart repairs: %v", steps)
	}
}

func TestAServerWithATruncatedLogIsRecordedAndKeepsItsRows(t *testing.T) {
	b := scene.Primary("a").Replica("c").Orphan("b").Policy(func(p *policy.Policy) { p.Clone.Command = "copy" }).
		Change("b", func(st *topology.State) { st.LogTruncated = true }).Record(t, "b")
	for isClone, rule := range map[bool]string{false: "incomplete", true: "last_copy"} {
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Clone: isClone})
		if no == nil || no.Rule != rule {
			t.Errorf("clone %t: %v", isClone, no)
		}
	}
}

func TestNoSymptomIsNeededToProtectALastCopy(t *testing.T) {
	lacks := func(instance, primary string, reason model.TaintReason) func(*model.Input) {
		return func(c *model.Input) {
			c.Records = c.Records.WithTaints(append(c.Records.Taints(),
				model.Taint{Server: scene.At(instance), Primary: scene.At(primary), Reason: reason}))
		}
	}
	broken := func() *scene.Builder { return scene.Primary("a").Replica("c").Replica("b", scene.FailedBy(1236, 0)) }
	for name, b := range map[string]*scene.Builder{
		"an unsynced former primary": broken().With(func(c *model.Input) {
			scene.EndRecovery(c, &model.Recovery{Intent: model.Intent{
				From:   scene.At("b"),
				Origin: model.Origin{WasUnsynced: true},
			}})
		}),
		"a former primary whose log was closed": broken().With(lacks("a", "b", model.LogWasClosed)),
		"a primary that was below a filter":     broken().With(lacks("a", "c", model.SourceWasFiltered)),
		"both were below other filters": broken().With(lacks("a", "c", model.SourceWasFiltered)).
			With(lacks("b", "c", model.SourceWasFiltered)),
		"the primary was restored while no sidecar ran": broken().Change("b", func(st *topology.State) {
			st.Sources[0].IOError = "requested to start from GTID 0-1-100, which is not in the master's binlog"
		}),
		"both have parts of a lost history": broken().With(lacks("a", "c", model.HistoryShortened)).
			With(lacks("b", "c", model.HistoryShortened)),
		"both have parts of a truncated log": broken().With(lacks("a", "c", model.PrimaryLogWasTruncated)).
			With(lacks("b", "c", model.PrimaryLogWasTruncated)),
		"both lack rows of each other": broken().With(lacks("b", "a", model.LogWasClosed)).
			With(lacks("a", "b", model.LogWasClosed)),
		"a truncated log as the second reason": broken().With(lacks("b", "a", model.SourceWasFiltered)).
			Change("b", func(st *topology.State) { st.LogTruncated = true }).
			With(func(c *model.Input) { c.Records = scene.RecordsAfter(c) }).
			Change("b", func(st *topology.State) { st.LogTruncated = false }),
	} {
		b.Policy(func(p *policy.Policy) { p.Clone.Command = "copy" })
		request := model.RejoinRequest{Server: scene.At("b"), Clone: true}
		if _, no := repair.PlanRejoin(b.Assessed(), request); no == nil || no.Rule != "last_copy" {
			t.Errorf("%s: b is cloned: %v", name, no)
		}
		request.AllowDataLoss = true
		if _, no := repair.PlanRejoin(b.Assessed(), request); no != nil {
			t.Errorf("%s: %v", name, no)
		}
	}
}

func TestARelayLogWithTheLastCopyIsNotDiscarded(t *testing.T) {
	for received, isKept := range map[string]bool{"0-1-100": false, "0-1-105": true} {
		b := scene.Primary("b").Orphan("a").Replica("c", scene.Under("a"), scene.Has(received, "0-1-90")).Kill("a")
		repairs := model.Stage(repair.Repairs(b.Assessed())).String()
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("c")})
		if strings.Contains(repairs, "repoint c") == isKept || (no != nil) != isKept {
			t.Errorf("received %s: repairs %q, refusal %v", received, repairs, no)
		}
		if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("c"),
			AllowDataLoss: true}); no != nil {
			t.Error(no)
		}
	}
}

func TestAClosedBinaryLogIsRecordedDespiteAnEarlierRecordAndPreventsAClone(t *testing.T) {
	b := scene.Primary("a").Replica("b").Change("a", func(st *topology.State) { st.LogClosed = true })
	b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("b"), Primary: scene.At("a"),
		Reason:  model.SourceWasFiltered,
		IsEnded: true}})
	b.Record(t, "b")
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Clone: true}); no == nil ||
		no.Rule != "primary" {
		t.Errorf("b is cloned: %v", no)
	}
}

func TestNoCloneWhileThePrimaryKeepsItsFilters(t *testing.T) {
	for filters, isRefused := range map[string]bool{"binlog_ignore_db=shop": true, "": false} {
		b := scene.Primary("a").Replica("b").Change("a", func(st *topology.State) { st.BinlogFilters = filters }).
			Policy(func(p *policy.Policy) { p.Clone.Command, p.Rejoin = "copy", policy.RejoinClone })
		b.Case.Records = b.Case.Records.WithTaints([]model.Taint{{Server: scene.At("b"), Primary: scene.At("a"),
			Reason: model.LogWasFiltered}})
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Clone: true})
		if (no != nil) != isRefused {
			t.Errorf("filters %q: %v", filters, no)
		}
		b.Ledger(scene.At("b"), func(r *model.Record) { r.Cloning = &model.Cloning{Donor: scene.At("a")} })
		steps := repair.Repairs(b.Assessed())
		if slices.ContainsFunc(steps, func(s model.Step) bool { return s.Kind == model.Clone }) == isRefused {
			t.Errorf("filters %q: the repairs are %v", filters, steps)
		}
		b.Kill("a").Inst("a").State = nil // the sidecars have restarted since
		if steps := repair.Repairs(b.Assessed()); len(steps) > 0 {
			t.Errorf("without a primary, the repairs are %v", steps)
		}
	}
}
