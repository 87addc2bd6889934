package explore

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func at(seconds float64) time.Time { return noon.Add(time.Duration(seconds * float64(time.Second))) }

// calmHistory lasts a minute. Two nodes write to db0 and read from db1, and the status says so.
func calmHistory() *history {
	h := &history{nodes: 2, servers: 3, start: noon, end: at(60)}
	for i := range 1200 {
		t := float64(i) / 20
		h.operations = append(h.operations,
			operation{kind: write, node: i % 2, token: int64(i), sent: at(t), done: at(t + 0.01)},
			operation{kind: read, node: i % 2, server: 1, sent: at(t), done: at(t + 0.02)})
	}
	for i := range 60 {
		s := sample{at: at(float64(i)), readers: map[int]bool{0: false, 1: true}}
		s.State, s.Writes.Possible = "Healthy", "yes"
		h.samples = append(h.samples, s)
	}
	return h
}

type change func(*history)

func operations(kind operationKind, from, to float64, edit func(*operation)) change {
	return func(h *history) {
		for i, o := range h.operations {
			if o.kind == kind && !o.sent.Before(at(from)) && o.sent.Before(at(to)) {
				edit(&h.operations[i])
			}
		}
	}
}

func fail(kind operationKind, from, to float64) change {
	return operations(kind, from, to, func(o *operation) { o.err = "refused" })
}

func says(state, possible string, from, to int) change {
	return func(h *history) {
		for i := from; i < to; i++ {
			h.samples[i].State, h.samples[i].Writes.Possible = state, possible
		}
	}
}

func fault(action string, target kind, index int, from, to float64) change {
	return func(h *history) {
		h.episodes = append(h.episodes, episode{target: &component{kind: target, index: index},
			effect: actions[action].effect, begin: at(from), end: at(to)})
	}
}

// brokenReader lists db0 as a reader, and reports a finding and a server. Every third read fails.
func brokenReader(code string, reported int) change {
	return func(h *history) {
		for i := 10; i < 40; i++ {
			s := &h.samples[i]
			s.State, s.Findings, s.readers[0] = "Degraded", []finding{{Code: code}}, true
			s.reported = map[int]bool{reported: true}
		}
		n := 0
		operations(read, 10, 40, func(o *operation) {
			if n++; n%3 == 0 {
				o.err = "no such table"
			}
		})(h)
	}
}

func recordsOutage(from, to float64) change {
	return func(h *history) {
		h.records = append(h.records, record{Writes: &outage{From: at(from), To: at(to)}})
	}
}

// recordsLoss adds a failover. `exact` is the set of its lost transactions, if it knows them.
func recordsLoss(exact string, some, forced bool) change {
	return func(h *history) {
		var r record
		r.Loss.HasLoss, r.Intent.Forced = some, forced
		if exact != "" {
			r.whole.Lost = []model.LostPart{{Set: gtid.MustParse(exact), Precision: model.LossExact}}
		}
		r.Intent.Kind, r.EndedAt = "failover", at(30)
		h.records = append(h.records, r)
	}
}

func rulesOf(violations []Violation) (rules []string) {
	for _, v := range violations {
		rules = append(rules, v.Rule)
	}
	slices.Sort(rules)
	return rules
}

func TestTheChecksOfAHistory(t *testing.T) {
	killed := fault("kill", server, 0, 10, 40)
	lockedOut := func(h *history) { h.episodes = append(h.episodes, episode{effect: unreadable, begin: at(5)}) }
	flushed, shuns := fault("flush", server, 1, 9, 9), func(h *history) { h.shunsBrokenReplicas = true }
	breaks := func(h *history) {
		h.samples[11].readers[1], h.samples[11].reported = false, map[int]bool{1: true}
	}
	onDB1 := func(o *operation) { o.server = 1 }
	for _, tt := range []struct {
		name    string
		changes []change
		want    []string
	}{
		{"nothing happens", nil, nil},
		{"the writer changes and returns", []change{operations(write, 10, 20, onDB1)}, nil},
		{"a second server acknowledges one write", []change{operations(write, 10, 10.01, onDB1)}, []string{"two writers"}},
		{"a new primary is killed at once", []change{operations(write, 10, 10.01, onDB1), fault("kill", server, 1, 10.05, 11)}, nil},
		{"a second writer is locked at once", []change{operations(write, 10, 10.01, onDB1), fault("lock", server, 1, 10.05, 11)}, []string{"two writers"}},
		{"an answer of the old primary is late", []change{operations(write, 10, 60, onDB1),
			operations(write, 10.1, 10.11, func(o *operation) { o.server, o.sent = 0, at(9.9) })}, nil},
		{"an outage is reported", []change{killed, fail(write, 10, 40), says("WriterDown", "no", 18, 45)}, nil},
		{"an outage is reported too late", []change{killed, fail(write, 10, 40), says("WriterDown", "no", 23, 40)}, []string{"writes fail unreported"}},
		{"the end of an outage is reported too late", []change{killed, fail(write, 10, 20), says("WriterDown", "no", 10, 35)}, []string{"false outage"}},
		{"a whole outage is called partial", []change{killed, fail(write, 10, 40), says("Degraded", "partly", 10, 40)}, []string{"writes fail unreported"}},
		{"the status does not know", []change{killed, fail(write, 10, 40), says("Unknown", "unknown", 10, 40)}, nil},
		{"reads fail in a healthy cluster", []change{killed, fail(read, 10, 40)}, []string{"reads fail unreported"}},
		{"reads go to another server", []change{operations(read, 10, 40, func(o *operation) { o.server = 0 })}, []string{"false reader", "hidden reader"}},
		{"a reader only fails", []change{killed, brokenReader("ReplicationBroken", 0)}, []string{"false reader"}},
		{"a reader only fails, and the proxy cannot be updated", []change{killed, brokenReader("ProxyConflict", 0)}, nil},
		{"the same with a problem of another server", []change{killed, brokenReader("ProxyConflict", 1)}, []string{"false reader"}},
		{"a problem without a fault", []change{says("Degraded", "yes", 10, 40)}, []string{"false problem"}},
		{"a problem after a fault", []change{fault("kill", server, 1, 1, 2), says("Degraded", "yes", 10, 40)}, nil},
		{"the record is right", []change{killed, fail(write, 10, 40), says("WriterDown", "no", 10, 40), recordsOutage(10, 40)}, nil},
		{"the record ends early", []change{killed, fail(write, 10, 40), says("WriterDown", "no", 10, 40), recordsOutage(10, 12)}, []string{"outage recorded too short"}},
		{"the record ends late", []change{killed, fail(write, 10, 12), recordsOutage(10, 40)}, []string{"outage recorded too long"}},
		{"an error without a fault", []change{fail(write, 10, 10.01)}, []string{"client errors"}},
		{"a read ends on a broken replica", []change{flushed, fail(read, 10, 10.01)}, []string{"client errors"}},
		{"the same with lag limits in ProxySQL", []change{flushed, shuns, breaks, fail(read, 10, 10.01)}, nil},
		{"the same, but replication continues", []change{flushed, shuns, fail(read, 10, 10.01)}, []string{"client errors"}},
		{"the same much later", []change{flushed, shuns, breaks, fail(read, 20, 20.01)}, []string{"client errors"}},
		{"the same with a write", []change{flushed, shuns, breaks, fail(write, 10, 10.01)}, []string{"client errors"}},
		{"an error because of a sidecar", []change{fault("kill", sidecar, 0, 9, 12), fail(write, 10, 10.01)}, []string{"client errors"}},
		{"an error because of an unreadable server", []change{lockedOut, fail(write, 10, 10.01)}, []string{"client errors"}},
		{"an error because of both", []change{lockedOut, fault("kill", sidecar, 0, 9, 12), fail(write, 10, 10.01)}, nil},
		{"they did not overlap", []change{lockedOut, fault("kill", sidecar, 0, 2, 4), fail(write, 10, 10.01)}, []string{"client errors"}},
		{"an error at a killed proxy", []change{fault("kill", proxy, 0, 9, 12), fail(write, 10, 10.01)}, nil},
		{"an error at another proxy", []change{fault("kill", proxy, 1, 9, 12), fail(write, 10, 10.01)}, []string{"client errors"}},
		{"a write fails because of a replica", []change{fault("kill", server, 1, 9, 12), fail(write, 10, 10.01)}, []string{"client errors"}},
		{"a read fails because of a replica", []change{fault("kill", server, 1, 9, 12), fail(read, 10, 10.01)}, nil},
		{"an error long after an errant row", []change{fault("write-directly", server, 1, 2, 3), fail(read, 50, 50.01)}, []string{"client errors"}},
		{"the status does not know for long", []change{says("Unknown", "unknown", 5, 50), func(h *history) {
			for i := range h.samples {
				h.samples[i].leader = "node1"
			}
		}}, []string{"unknown for too long"}},
		{"an error long after a fault", []change{killed, fail(read, 55, 55.01)}, []string{"client errors"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := calmHistory()
			for _, change := range tt.changes {
				change(h)
			}
			if diff := cmp.Diff(tt.want, rulesOf(h.judge())); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestALossPassesOnlyIfItIsAllowedAndReported(t *testing.T) {
	warns := func(h *history) {
		fault("kill", server, 0, 4, 5)(h)
		h.samples[5].Next.Losses = []model.LossNotice{{Recovery: "main-2"}}
	}
	for _, tt := range []struct {
		name       string
		lost       int
		isPromised bool
		change     change
		want       []string
	}{
		{"No data has been lost", 0, true, recordsLoss("", false, false), nil},
		{"semi_sync", 2, true, recordsLoss("0-1-2", true, false), []string{"loss under semi_sync"}},
		{"semi_sync, forced and reported", 2, true, recordsLoss("0-1-2", true, true), nil},
		{"semi_sync and forced", 2, true, recordsLoss("", false, true), []string{"unreported loss"}},
		{"a backup was restored", 2, true, fault("restore-backup", server, 0, 1, 2), []string{"unreported loss"}},
		{"async and reported", 2, false, recordsLoss("", true, false), nil},
		{"async", 2, false, recordsLoss("", false, false), []string{"unreported loss"}},
		{"async, and the record was deleted after a warning", 2, false, warns, nil},
		{"async, and a warning contradicts its record", 2, false, func(h *history) {
			warns(h)
			recordsLoss("", false, false)(h)
			h.records[0].Intent.ID = "main-2"
		}, []string{"unreported loss"}},
		{"async, and no primary has failed", 2, false, fault("kill", server, 1, 4, 5), []string{"loss without a failure"}},
		{"a forced failover from another server", 2, true, func(h *history) {
			recordsLoss("0-1-2", true, true)(h)
			h.records[0].from = 1
		}, []string{"loss under semi_sync"}},
		{"only an earlier loss was reported", 2, false, func(h *history) {
			fault("kill", server, 0, 4, 5)(h)
			recordsLoss("", true, false)(h)
			h.records[0].EndedAt = at(-5)
		}, []string{"unreported loss"}},
		{"an errant transaction on another server", 2, false, func(h *history) {
			fault("kill", server, 0, 4, 5)(h)
			h.samples[9].Findings = []finding{{Code: "ErrantGTIDStructureWarning", server: 2}}
		}, []string{"unreported loss"}},
		{"async and too few", 2, false, recordsLoss("0-1-1", true, false), []string{"loss recorded too small"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h, rows := calmHistory(), rowSet{}
			for _, o := range h.between(write, -1, h.start, h.end)[tt.lost:] {
				rows[o.token] = true
			}
			h.isDurable = tt.isPromised
			tt.change(h)
			if diff := cmp.Diff(tt.want, rulesOf(h.checkDurability("db1", rows, nil))); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestAnAlternatingStatusIsNotCalm(t *testing.T) {
	for levels, want := range map[string]int{"ready not_ready ready ready": 0, "ready not_ready ready not_ready": 1} {
		var h history
		for n, level := range strings.Fields(levels) {
			s := sample{at: h.start.Add(time.Duration(n) * time.Second)}
			if err := json.Unmarshal([]byte(`{"readiness": {"level": "`+level+`"}}`), &s.status); err != nil {
				t.Fatal(err)
			}
			s.leader = "node1"
			h.samples = append(h.samples, s)
		}
		if got := h.checkCalm(h.start); len(got) != want {
			t.Errorf("%s: %v", levels, got)
		}
	}
}
