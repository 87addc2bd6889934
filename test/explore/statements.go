package explore

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/test/judge"
	"github.com/remora-ha/remora/test/lab"
)

// truths declare what Remora can observe of the actions, see [judge.Fault]. All lists are separated
// by spaces. A test requires a row for each action that degrades the installation.
var truths = []struct{ actions, causes, effects string }{
	{"kill stop restart restart-with break-config lose-relay-log empty-relay-info reinstall replace-disk remove-node",
		"connection_refused sidecar_silent proxy_stopped", "other_server"},
	{"freeze pause-host", "timeout sidecar_silent proxy_timeout", "proxy_stopped connection_limit"},
	{"power-off", "timeout sidecar_silent", "connection_refused proxy_stopped"},
	{"fill-disk stall-disk", "storage timeout", "connection_refused lock connection_limit"},
	{"isolate drop-incoming drop-outgoing cut-from-nodes cut-from-servers cut-from-primary block-incoming " +
		"block-outgoing cut-site", "timeout sidecar_silent not_receiving acknowledgement", "connection_limit"},
	{"lose-connection", "not_receiving acknowledgement", ""},
	{"drop-connection reset-connection slow-connection stop-thread hang-file garble-file", "",
		"timeout storage lock overload connection_limit connection_refused"},
	{"reject", "connection_refused sidecar_silent", "connection_refused"},
	{"lock lock-table", "lock", "connection_limit"},
	{"long-read", "", "lock"},
	{"alter-table", "", "lock schema_change"},
	{"long-alter", "lock schema_change", "connection_limit"},
	{"silence-dns", "name_resolution timeout", ""},
	{"change-address", "timeout not_receiving", ""},
	{"slow-login", "timeout", ""},
	{"overload", "overload", "connection_limit"},
	{"stop-receiver stop-applier", "stopped_by_person", ""},
	{"change-password restrict-account", "", "login_refused"},
	{"exhaust-connections", "", "connection_limit"},
	{"exhaust-files", "", "timeout connection_refused connection_limit proxy_timeout proxy_stopped storage"},
	{"take-xa-name attach-server", "", ""},
	{"replace-certificate", "tls", ""},
	{"restore-backup interrupt-clone rolling-restart replace-server", "",
		"connection_refused other_server login_refused stopped_by_person"},
	{"sql session run replicate", "", "lock schema_change connection_limit login_refused tls storage overload " +
		"stopped_by_person other_server connection_refused"},
	{"delay unstore-account reset-logs remove-source skip-transaction", "", "stopped_by_person"},
	{"shift-clock flush purge-logs revoke write-directly consume-with-acks privileged-tool sync-proxies failover pause " +
		"release close-proxy drain change-policy downtime", "", ""},
	{"dump online-schema-change table-checksum slow-alter hot-rows", "", "lock schema_change"},
	{judgeAction, "", "stopped_by_person"},
	{"rotate-password", "", "login_refused"},
	{"switchover switchover-to expect-switchover expect-command follow-advice", "", "connection_refused stopped_by_person"},
}

// unrepaired can be true after each action that a recovery or a repair may follow.
const unrepaired = " read_only acknowledgement not_receiving"

// keepPrimary are the actions that no failover would repair.
var keepPrimary = []string{"overload", "long-alter", "slow-login", "silence-dns"}

// faultOf returns the declaration of a step; false if its action has none.
func faultOf(e *episode) (judge.Fault, bool) {
	for _, t := range truths {
		if !slices.Contains(strings.Fields(t.actions), e.step.Action) {
			continue
		}
		f := judge.Fault{Name: e.step.Action + " " + e.step.Target, Begin: e.begin, End: e.end,
			Causes: judge.Kinds(t.causes), Effects: judge.Kinds(t.effects + unrepaired),
			ShiftsClock: e.step.Action == "shift-clock", KeepsPrimary: slices.Contains(keepPrimary, e.step.Action),
			KillsPrimary: e.step.Action == "kill" && e.step.Target == "primary"}
		if e.effect&permanent != 0 {
			f.End = time.Time{}
		}
		return f, true
	}
	return judge.Fault{}, false
}

// judgeStatements gives the history to the judge. `rows` are those of the primary at the end.
func (h *history) judgeStatements(rows rowSet) judge.Report {
	run := judge.Run{Start: h.start, End: h.end, Delay: h.deadline(truthTime), Retry: h.deadline(truthTime),
		Noise: judge.Kinds("timeout sidecar_silent proxy_timeout")}
	if h.isDurable { // Remora reconnects the replicas to enable semi-sync
		before := h.start.Add(-time.Millisecond)
		run.Faults = append(run.Faults, judge.Fault{Name: "the adoption", Begin: before, End: before,
			Effects: judge.Kinds("not_receiving acknowledgement")})
	}
	for n := range h.episodes {
		if f, ok := faultOf(&h.episodes[n]); ok {
			run.Faults = append(run.Faults, f)
		}
	}
	for _, o := range h.operations {
		if o.kind == read {
			continue
		}
		// The check of durability finds a hidden loss. It also accepts a finding as its report.
		w := judge.Write{Node: fmt.Sprint(o.node), Sent: o.sent, IsMissing: !rows[o.token], IsExcused: true}
		if o.err == "" {
			w.Done = o.done
		}
		run.Writes = append(run.Writes, w)
	}
	if h.any(h.start, h.end, having(permanent)) { // such a step may write rows that no client knows
		run.Writes = append(run.Writes, judge.Write{IsMissing: true, IsExcused: true})
	}
	for _, s := range h.samples {
		var fleet api.Status
		if json.Unmarshal([]byte(s.text), &fleet) != nil || len(fleet.Clusters) != 1 {
			continue
		}
		sample := judge.Sample{At: s.at, ClusterStatus: fleet.Clusters[0]}
		for _, e := range h.episodes {
			if e.effect&outOfService != 0 && e.overlaps(s.at.Add(-run.Delay), s.at) {
				sample.Unused = append(sample.Unused, fmt.Sprint(e.target.index))
			}
		}
		run.Samples = append(run.Samples, sample)
	}
	for _, r := range h.records {
		run.Records = append(run.Records, r.whole)
	}
	return run.Judge()
}

// checkStatements reports each class of false statements.
func (r *run) checkStatements(h *history, rows rowSet) {
	r.statements.Add(h.judgeStatements(rows))
	for _, f := range r.statements.Falsehoods {
		r.report(Violation{Truth, fmt.Sprintf("%s: %s", f.Kind, f.Class), f.Detail})
	}
}

// judgeAdvice counts the result of an advised command. A refusal can follow from a change since the
// last status, so it refutes the advice only if a later status still gives it.
func (r *run) judgeAdvice(ctx context.Context, a advice.Action, out output) {
	isRefuted := out.code == exitRefused && sleep(ctx, stepPause) && r.sample(ctx).advises(a)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case out.code == 0:
		r.statements.Confirm(judge.Advice)
	case isRefuted:
		r.statements.Refute(judge.Advice, "refused", "Remora advises %q, and refuses it: %s", a.Command, out)
	default:
		r.statements.Skip(judge.Advice)
	}
}

// actions returns all that a status advises.
func (s status) actions() []advice.Action {
	all := slices.Concat(s.Writes.Actions, s.Next.Actions)
	for _, f := range s.Findings {
		all = append(all, f.Actions...)
	}
	return all
}

func (s status) advises(a advice.Action) bool {
	return slices.ContainsFunc(s.actions(), func(o advice.Action) bool { return o.Command == a.Command })
}

// overload lets slow reads take all threads that may enter InnoDB. MariaDB has no such limit, so
// there the reads only run beside the writes.
func overload(ctx context.Context, r *run, c call) (undo, error) {
	const sessions = 40
	db, err := c.host.Connect(c.db.Addr, lab.RootUser)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(sessions + 1)
	db.SetMaxIdleConns(sessions + 1)
	limit := func(ctx context.Context, threads int) {
		_, _ = db.ExecContext(ctx, fmt.Sprintf("SET GLOBAL innodb_thread_concurrency=%d", threads))
	}
	limit(ctx, 4)
	running, cancel := context.WithCancel(ctx)
	for range sessions {
		r.background.Go(func() {
			for sleep(running, time.Millisecond) {
				_, _ = db.ExecContext(running, "SELECT SLEEP(1) FROM lab.writes LIMIT 3")
			}
		})
	}
	return func(ctx context.Context) error { cancel(); limit(ctx, 0); return db.Close() }, nil
}
