package ledger

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

func hook(point policy.HookPoint, number int) model.HookResult {
	return model.HookResult{Hook: point, Number: number, Command: "true", Node: "n1",
		Started: epochZero.Add(time.Duration(number) * time.Second)}
}

func decline(id, by string, kind model.Kind) *Decline {
	d := &Decline{Intent: begin(id, kind, 10).Intent, Error: "hook before_failover 1 failed"}
	d.Intent.By = by
	return d
}

// history describes the ended recoveries of a cluster, with their outcomes and hooks.
func history(cl Cluster) []string {
	var list []string
	for _, r := range cl.Recoveries {
		line := fmt.Sprintf("%s %s", r.Intent.ID, r.Outcome)
		for _, h := range r.Hooks {
			line += fmt.Sprintf(", %s %d", h.Hook, h.Number)
		}
		if r.PendingHooks != "" {
			line += "; due " + string(r.PendingHooks)
		}
		list = append(list, line)
	}
	return list
}

// Declined recoveries are added to the history. They change nothing else.
func TestDeclined(t *testing.T) {
	bk := succeeded(t)
	before := bk.main()
	first := decline("main-12", "", model.KindFailover)
	first.Hooks, first.PendingHooks = []model.HookResult{hook(policy.OnDetection, 1), hook(policy.BeforeFailover, 1)},
		policy.OnFailure
	bk.must(first)
	request := decline("s", "ann", model.KindSwitchover)
	bk.must(request)
	bk.must(&RecordHook{Cluster: "main", RecoveryID: "main-12", Result: new(hook(policy.OnFailure, 1))})
	second := decline("main-13", "", model.KindFailover)
	second.Hooks, second.Replaces = []model.HookResult{hook(policy.BeforeFailover, 2)}, "main-12"
	bk.must(second)
	bk.must(second)                                     // repeated by a leader that got no result
	third := decline("main-13", "", model.KindFailover) // for a later failure
	third.Replaces = "f"                                // not a declined recovery, so it stays
	bk.must(third)
	after := bk.main()
	want := []string{"f succeeded", "s aborted",
		"main-12 aborted, on_detection 1, on_failure 1, before_failover 2; due on_failure", "main-13 aborted"}
	if diff := cmp.Diff(want, history(after)); diff != "" {
		t.Error(diff)
	}
	if last := after.Last(); last == nil || last.Intent.ID != "f" {
		t.Errorf("the last recovery that had begun is %v", last)
	}
	if stopped := after.Stopped(); stopped == nil || stopped.Intent.ID != "main-13" {
		t.Errorf("the automatic one that was stopped is %v", stopped)
	}
	if diff := cmp.Diff(before.Desired(), after.Desired()); diff != "" || after.Intent != nil {
		t.Errorf("the route changed: %s", diff)
	}
	bk.refuses(decline("f", "", model.KindFailover), RuleDone,
		"cannot cancel the recovery: recovery f already ended at 2026-03-01T12:00:13Z (result: succeeded, primary: b:3306)")
}

func TestAnOpenRecoveryCannotBeDeclined(t *testing.T) {
	bk := failingOver(t)
	bk.refuses(decline("g", "", model.KindFailover), RuleIntentOpen,
		"cannot cancel the recovery: failover f from a:3306 to b:3306 is still running")
	bk.refuses(decline("", "", model.KindFailover), RuleCommand, "cannot cancel the recovery: the recovery has no ID")
}

func TestAStartedRecoveryReplacesTheStoppedOne(t *testing.T) {
	bk := routed(t)
	bk.must(decline("main-10", "", model.KindFailover))
	bk.must(begin("main-10.2", model.KindFailover, 10))
	bk.must(&CommitRoute{Cluster: "main", IntentID: "main-10.2", Writer: b})
	bk.must(&Conclude{Cluster: "main", IntentID: "main-10.2", Outcome: model.Succeeded})
	if r := bk.main().Stopped(); r != nil {
		t.Errorf("%s counts as stopped", r.Intent.ID)
	}
}

// The history contains the hooks that must still run, so that the next leader can run them.
func TestHooksOfARecovery(t *testing.T) {
	bk := routed(t)
	in := begin("f", model.KindFailover, 10)
	in.Hooks = []model.HookResult{hook(policy.BeforeFailover, 1)}
	bk.must(in)
	record := func(r model.HookResult, done bool) {
		t.Helper()
		bk.must(&RecordHook{Cluster: "main", RecoveryID: "f", Result: &r, Done: done})
	}
	late := hook(policy.OnDetection, 1) // starts first and ends last
	late.Started = epochZero
	record(late, false)
	bk.must(&CommitRoute{Cluster: "main", IntentID: "f", Writer: b})
	bk.must(&Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded, PendingHooks: policy.AfterFailover})
	record(hook(policy.AfterFailover, 1), false)
	record(hook(policy.AfterFailover, 1), false) // repeated, because the sender got no result
	want := []string{"f succeeded, on_detection 1, before_failover 1, after_failover 1; due after_failover"}
	if diff := cmp.Diff(want, history(bk.main())); diff != "" {
		t.Error(diff)
	}
	record(hook(policy.AfterFailover, 2), true)
	want = []string{"f succeeded, on_detection 1, before_failover 1, after_failover 1, after_failover 2"}
	if diff := cmp.Diff(want, history(bk.main())); diff != "" {
		t.Error(diff)
	}
	bk.refuses(&RecordHook{Cluster: "main", RecoveryID: "g", Done: true}, RuleUnknown,
		"cannot record the hook: cluster main has no recovery with the ID g")
	bk.refuses(&RecordHook{Cluster: "other", RecoveryID: "f"}, RuleUnknown,
		`cannot record the hook: cluster "other" does not exist (clusters: main)`)
}

func TestHookResultsAreBounded(t *testing.T) {
	bk := succeeded(t)
	for n := range KeptHooks + 5 {
		r := hook(policy.AfterFailover, n+1)
		r.Output, r.Command = strings.Repeat("ä", keptOutput), strings.Repeat("x", keptCommand)
		bk.must(&RecordHook{Cluster: "main", RecoveryID: "f", Result: &r})
	}
	kept := bk.main().Last().Hooks
	if n := len(kept); n != KeptHooks || kept[n-1].Number != KeptHooks+5 || len(kept[0].Output) > keptOutput+len("…") ||
		len(kept[0].Command) != keptCommand {
		t.Errorf("%d are kept, the last is number %d with %d bytes of output", n, kept[n-1].Number, len(kept[0].Output))
	}
}
