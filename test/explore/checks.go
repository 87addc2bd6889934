package explore

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
)

// Check names one of the checks that judge every scenario.
type Check string

// The checks. docs/internals/exploration.md defines them.
const (
	Durability  Check = "durability"
	OneWriter   Check = "one-writer"
	EqualData   Check = "equal-data"
	Truth       Check = "truth"
	Progress    Check = "progress"
	NoHarm      Check = "no-harm"
	Ready       Check = "ready"
	SideEffects Check = "side-effects"
	// Symptom is a remedy that Remora has missed, or a failover that nobody needed.
	Symptom Check = "symptom"
	// Page is an event after which the cluster did not become ready by itself.
	Page Check = "page"
	// Expectation is an "expect" step of a written scenario.
	Expectation Check = "expectation"
)

// Checks are all values of Check.
var Checks = []Check{Durability, OneWriter, EqualData, Truth, Progress, NoHarm, Ready, SideEffects, Symptom, Page,
	Expectation}

// zeroLoss is the part of [Durability] that applies if no event of a run excuses any loss.
const zeroLoss Check = "zero loss"

// Violation is one way in which a run failed.
type Violation struct {
	Check Check `json:"check"`
	// Rule is the part of the check that failed. A reduced scenario must violate the same rule.
	Rule   string `json:"rule"`
	Detail string `json:"detail"`
}

func (v Violation) String() string { return fmt.Sprintf("%s (%s): %s", v.Check, v.Rule, v.Detail) }

func (v Violation) sameRule(other Violation) bool {
	return v.Check == other.Check && v.Rule == other.Rule
}

const (
	// truthTime is how long the status may disagree with the clients.
	truthTime = 10 * time.Second
	// recoveryTime is how long clients may still get errors after a server has become healthy.
	recoveryTime = 10 * time.Second
	// shortestTerm is less than the time between two switchovers.
	shortestTerm = 500 * time.Millisecond
)

// judge applies the checks that need only the history.
func (h *history) judge() []Violation {
	return slices.Concat(h.checkOneWriter(), h.checkStatus(), h.checkUnknown(), h.checkOutages(), h.checkNoHarm())
}

func (h *history) clock(t time.Time) string { return fmt.Sprintf("%.1f s", t.Sub(h.start).Seconds()) }

// checkOneWriter looks for a write that one server acknowledged between two writes of another. Each
// of the three was sent after the previous one had ended, so late answers do not matter.
func (h *history) checkOneWriter() []Violation {
	acked := slices.DeleteFunc(h.between(write, -1, h.start, h.end), func(o operation) bool { return o.err != "" })
	for i, first := range acked {
		var intruder *operation
		for _, o := range acked[i+1:] {
			switch {
			case o.done.Sub(first.done) > shortestTerm:
			case intruder == nil && o.server != first.server && o.sent.After(first.done):
				intruder = &o
				continue
			case intruder != nil && (h.wasReplaced(intruder, o) || h.hasResumed(o)):
			case intruder != nil && o.server == first.server && o.sent.After(intruder.done):
				return []Violation{{Check: OneWriter, Rule: "two writers", Detail: fmt.Sprintf(
					"db%d and db%d both acknowledged writes at %s", first.server, intruder.server, h.clock(intruder.done))}}
			default:
				continue
			}
			break
		}
	}
	return nil
}

// wasReplaced reports whether a step ended the server of a write before another write ended, and
// the server acknowledged nothing after that other write. Such a failover is faster than
// shortestTerm.
func (h *history) wasReplaced(write1 *operation, write2 operation) bool {
	return slices.ContainsFunc(h.episodes, func(e episode) bool {
		return e.target != nil && e.target.kind == server && e.target.index == write1.server &&
			e.effect&endsProcess != 0 && e.begin.After(write1.done) && e.begin.Before(write2.done)
	}) && !slices.ContainsFunc(h.between(write, -1, write2.done, write2.done.Add(shortestTerm)), func(o operation) bool {
		return o.err == "" && o.server == write1.server && o.sent.After(write2.done)
	})
}

// hasResumed reports whether a paused node has just continued, under async. Its proxy runs before
// its sidecar can fence it; see promise 1 in docs/internals/guarantees.md.
func (h *history) hasResumed(o operation) bool {
	return !h.isDurable && slices.ContainsFunc(h.episodes, func(e episode) bool {
		return e.effect&pausesHost != 0 && e.isOnNode() && !e.end.IsZero() && o.done.Sub(e.end).Abs() < 2*shortestTerm
	})
}

// checkStatus compares every period of truthTime with the status.
func (h *history) checkStatus() (all []Violation) {
	for _, s := range h.samples {
		for _, v := range h.disagreements(s.at, h.deadline(truthTime)) {
			if !slices.ContainsFunc(all, v.sameRule) {
				all = append(all, v)
			}
		}
	}
	return all
}

// checkUnknown looks for a leader that does not know for long whether clients can write, although
// they all can and every component answers.
func (h *history) checkUnknown() []Violation {
	longest := h.deadline(3 * truthTime)
	since := h.start
	for _, s := range h.samples {
		if s.Writes.Possible != "unknown" || s.leader == "" {
			since = s.at
		} else if s.at.Sub(since) > longest && h.experience(write, -1, since, s.at) == working &&
			!h.any(since, s.at, having(unusable|unreadable|hitsClients|idle)) {
			return []Violation{{Truth, "unknown for too long", fmt.Sprintf("from %s to %s, all writes succeeded. The status "+
				"said: %s", h.clock(since), h.clock(s.at), s.summary())}}
		}
	}
	return nil
}

// disagreements returns the statements that the status made throughout a period, and that the
// clients contradicted throughout it. "Not known" contradicts nothing.
func (h *history) disagreements(to time.Time, length time.Duration) (list []Violation) {
	from := to.Add(-length)
	samples := slices.DeleteFunc(slices.Clone(h.samples), func(s sample) bool {
		return s.at.Before(from) || s.at.After(to)
	})
	if from.Before(h.start) || len(samples) == 0 || samples[0].at.Sub(from) > longestPause ||
		h.any(from, to, having(idle)) {
		return nil
	}
	report := func(rule string, claims func(sample) bool, format string, args ...any) {
		if !slices.ContainsFunc(samples, func(s sample) bool { return !claims(s) }) {
			list = append(list, Violation{Truth, rule, fmt.Sprintf("from %s to %s, %s. The status said: %s", h.clock(from),
				h.clock(to), fmt.Sprintf(format, args...), samples[len(samples)-1].summary())})
		}
	}
	count := map[experience]int{}
	for node := range h.nodes {
		if h.any(from, to, takesOutOfService(node)) {
			continue
		}
		seen := h.experience(write, node, from, to)
		count[seen]++
		switch seen {
		case failing:
			report("writes fail unreported", func(s sample) bool { return s.Writes.Possible == "yes" },
				"no write through proxy%d succeeded (%s)", node+1, h.lastError(write, node, to))
		case working:
			report("false outage", func(s sample) bool { return s.Writes.Possible == "no" },
				"all writes through proxy%d succeeded", node+1)
		}
		if h.readsFail(node, from, to) {
			report("reads fail unreported", func(s sample) bool { return s.State == "Healthy" },
				"reads through proxy%d failed (%s)", node+1, h.lastError(read, node, to))
		}
	}
	isPartly := func(s sample) bool { return s.Writes.Possible == "partly" }
	// "Partly" also stands for one closed proxy beside others that Remora cannot read.
	if count[failing] == h.nodes && !h.any(from, to, disablesNode) {
		report("writes fail unreported", isPartly, "no write succeeded (%s)", h.lastError(write, -1, to))
	}
	if count[working] == h.nodes {
		report("false outage", isPartly, "all writes succeeded")
		// An earlier fault of a server can leave a real problem, so this needs a run without one.
		leavesProblem := func(e episode) bool { return e.effect&degrades != 0 && (!e.isOnNode() || e.overlaps(from, to)) }
		if !h.any(h.start, to, leavesProblem) {
			report("false problem", func(s sample) bool { return s.State == "Degraded" }, "nothing was wrong")
		}
	}
	h.compareReaders(from, to, samples[len(samples)-1], report)
	return list
}

// readsFail reports whether no read succeeded, or reads failed in each third of the period.
func (h *history) readsFail(node int, from, to time.Time) bool {
	third := to.Sub(from) / 3
	for i := range time.Duration(3) {
		reads := h.between(read, node, from.Add(i*third), from.Add((i+1)*third))
		if !slices.ContainsFunc(reads, func(o operation) bool { return o.err != "" }) {
			return h.experience(read, node, from, to) == failing
		}
	}
	return true
}

// compareReaders compares the servers that answered reads with those that the status names.
func (h *history) compareReaders(from, to time.Time, last sample,
	report func(string, func(sample) bool, string, ...any)) {
	if h.any(from, to, func(e episode) bool { return e.isOnNode() && e.effect&(unusable|outOfService) != 0 }) {
		return // a proxy without its sidecar keeps its readers, and the status names that sidecar
	}
	hasFailures := false
	answers, early, recent, total := map[int]int{}, map[int]bool{}, map[int]bool{}, 0
	for _, o := range h.between(read, -1, from, to) {
		hasFailures = hasFailures || o.err != ""
		if o.err == "" {
			answers[o.server]++
			early[o.server] = early[o.server] || (o.done.Sub(from) < time.Second && o.sent.After(from))
			recent[o.server] = recent[o.server] || to.Sub(o.sent) < time.Second
			total++
		}
	}
	// The weights are 1 or 2. With enough reads, chance cannot explain that a server got none.
	isEnough := math.Pow(1-1/float64(2*len(last.readers)-1), float64(total)) < 1e-4
	for server := range len(last.readers) {
		if early[server] && recent[server] && answers[server] >= int(to.Sub(from)/time.Second) {
			report("hidden reader", func(s sample) bool { reads, listed := s.readers[server]; return listed && !reads },
				"db%d answered %d reads, but is not shown as a reader", server, answers[server])
		}
		if answers[server] == 0 && isEnough && !keepsBrokenReader(last, server, hasFailures) {
			report("false reader", func(s sample) bool { return s.readers[server] },
				"db%d is shown as a reader, but answered none of %d reads", server, total)
		}
	}
}

// keepsBrokenReader reports whether a server may be the cause of failed reads, which do not show
// their server. The status must report a problem of that server, and that it cannot update the
// proxy.
func keepsBrokenReader(s sample, server int, hasFailures bool) bool {
	return hasFailures && s.reported[server] &&
		slices.ContainsFunc(s.Findings, func(f finding) bool { return f.Code == "ProxyConflict" })
}

// checkOutages compares the recorded end of each outage with the clients' log.
func (h *history) checkOutages() (list []Violation) {
	tolerance := h.deadline(truthTime)
	for _, r := range h.records {
		w := r.Writes
		// A sidecar with a shifted clock records times that cannot be compared.
		if w == nil || w.From.Before(h.start) || w.To.Before(h.start) || w.To.After(h.end) ||
			h.any(w.From, w.To.Add(tolerance), having(idle)) {
			continue
		}
		until := w.To.Add(tolerance)
		if !w.AtLeast && !h.hasNextOutage(w, until) && until.Before(h.end) &&
			h.experience(write, -1, w.To, until) == failing {
			list = append(list, Violation{Truth, "outage recorded too short", fmt.Sprintf(
				"%s says that writes were possible again at %s, but none succeeded until %s (%s)",
				r.Intent.ID, h.clock(w.To), h.clock(until), h.lastError(write, -1, until))})
		}
		from, allWork := w.To.Add(-tolerance), true
		for node := range h.nodes {
			allWork = allWork && h.experience(write, node, from, w.To) == working
		}
		if allWork && from.After(w.From) {
			list = append(list, Violation{Truth, "outage recorded too long", fmt.Sprintf(
				"%s says that writes were impossible until %s, but all succeeded since %s",
				r.Intent.ID, h.clock(w.To), h.clock(from))})
		}
	}
	return list
}

// hasNextOutage reports whether a later fault or recovery can have stopped writes again before a
// time.
func (h *history) hasNextOutage(w *outage, until time.Time) bool {
	return slices.ContainsFunc(h.episodes, func(e episode) bool {
		return e.effect&degrades != 0 && e.begin.After(w.To.Add(-time.Second)) && e.begin.Before(until) &&
			e.begin.Sub(w.From) > time.Second
	}) || slices.ContainsFunc(h.records, func(next record) bool {
		return next.Writes != nil && next.Writes.To.After(w.To) && next.Writes.From.Before(until)
	})
}

// checkNoHarm looks for client errors while all servers were healthy and reachable.
func (h *history) checkNoHarm() []Violation {
	var harmed []operation
	calmSince := make([]time.Time, h.nodes) // the first write that succeeded after the last excuse
	for node := range calmSince {
		calmSince[node] = h.start
	}
	for _, o := range h.operations {
		switch {
		case o.kind == read && (h.excuses(o) || h.mayBeShunned(o) || h.keepsDamagedReader(o)):
		case h.excuses(o) || (o.err != "" && o.kind == write &&
			h.cannotConfirmRoute(o.node, o.sent.Add(-h.deadline(recoveryTime)), o.done)):
			calmSince[o.node] = time.Time{} // if writes do not return, that is for the check of progress
		case o.isAcknowledgedWrite() && calmSince[o.node].IsZero():
			calmSince[o.node] = o.done
		case o.err != "" && o.kind != otherWrite && !calmSince[o.node].IsZero() && o.sent.After(calmSince[o.node]):
			harmed = append(harmed, o)
		}
	}
	if len(harmed) == 0 {
		return nil
	}
	first := harmed[0]
	return []Violation{{Check: NoHarm, Rule: "client errors", Detail: fmt.Sprintf(
		"%d statements failed while all servers were healthy; the first was a %s through proxy%d at %s: %s", len(harmed),
		map[operationKind]string{write: "write", read: "read"}[first.kind], first.node+1, h.clock(first.done), first.err)}}
}

// keepsDamagedReader reports whether a server is damaged, and Remora cannot take it out of the
// proxy of an operation.
func (h *history) keepsDamagedReader(o operation) bool {
	isFrozen := func(e episode) bool { return e.effect&keepsReaders != 0 && e.target.index == o.node }
	isDamage := func(e episode) bool { return e.effect&damages == damages }
	from := o.sent.Add(-h.deadline(recoveryTime))
	return h.any(from, o.done, isFrozen) && h.any(from, o.done, isDamage)
}

// mayBeShunned reports whether a step has just stopped replication. If ProxySQL has lag limits, its
// own monitor then ends the reads on that replica, and Remora cannot prevent this.
func (h *history) mayBeShunned(o operation) bool {
	const monitorTime = 5 * time.Second
	return h.shunsBrokenReplicas && slices.ContainsFunc(h.episodes, func(e episode) bool {
		return e.effect&breaksReplica != 0 && e.begin.Before(o.done) && o.sent.Sub(e.begin) < monitorTime &&
			h.hasLostReads(e.target.index, e.begin)
	})
}

// hasLostReads reports whether a server got reads at a time, and had a finding and no reads soon
// after it.
func (h *history) hasLostReads(server int, at time.Time) (lost bool) {
	isReader := false
	for _, s := range h.samples {
		if s.at.Before(at) {
			isReader = s.readers[server]
		} else if s.at.Sub(at) < truthTime {
			lost = lost || (s.reported[server] && !s.readers[server])
		}
	}
	return isReader && lost
}

// cannotConfirmRoute reports whether a node has neither a leader nor a majority of the servers with
// the primary. It must then close its proxy. See "Writes after further failures" in
// docs/internals/guarantees.md.
func (h *history) cannotConfirmRoute(node int, from, to time.Time) bool {
	return h.any(from, to, func(last episode) bool { // all faults must be in force at the same time
		at, failed, lost := last.begin, map[int]bool{}, map[int]bool{}
		if at.Before(from) {
			at = from
		}
		for _, e := range h.episodes {
			if e.isOnNode() && e.target.kind == sidecar && e.effect&unusable != 0 && e.overlaps(at, at) {
				failed[e.target.index] = true
			}
			for n := range h.servers {
				if e.overlaps(at, at) && h.takesVote(e, n, from, to) {
					lost[n] = true
				}
			}
		}
		return (failed[node] || 2*len(failed) >= h.nodes) && len(lost) > 0 && 2*len(lost) >= h.servers
	})
}

// takesVote reports whether a fault keeps a server from confirming the route.
func (h *history) takesVote(e episode, server int, from, to time.Time) bool {
	return !e.isOnNode() && e.effect&(unreadable|unhealthy) != 0 &&
		(e.target == nil || e.target.index == server || h.wasPrimary(e.target.index, from, to) ||
			(h.hasChain && e.target.index == 1 && server == h.servers-1))
}

// lossFindings are the findings that tell an operator about transactions that the primary lacks.
var lossFindings = []string{"OldPrimaryDiverged", "ErrantGTIDStructureWarning"}

// warnsOfLoss reports whether an action makes a server writable by hand, and reports that this can
// lose data.
func warnsOfLoss(a advice.Action) bool {
	return a.Kind == advice.ForceWritable || a.Kind == advice.PromoteByHand
}

// namesDeletedLoss reports whether a status warned of the loss in a recovery whose record is gone
// at the end, because the fleet has lost its data.
func (h *history) namesDeletedLoss(s sample) bool {
	return slices.ContainsFunc(s.Next.Losses, func(x model.LossNotice) bool {
		return !slices.ContainsFunc(h.records, func(r record) bool { return r.Intent.ID == x.Recovery })
	})
}

// mayLose reports whether an event after a write excuses its loss, provided that Remora reports it.
// Under async that is a failure of a primary. Under semi_sync it is a forced failover from the
// server of the write, or the end of a condition of the guarantee.
func (h *history) mayLose(o operation) bool {
	isLater := func(e episode) bool { return e.target != nil && e.target.kind == server && e.isActive(o.sent, h.end) }
	return h.any(h.start, h.end, having(voidsGuarantee)) ||
		slices.ContainsFunc(h.episodes, func(e episode) bool {
			return isLater(e) && ((h.hasFastDisks && actions[e.step.Action].needs&disks != 0) ||
				(!h.isDurable && e.effect&unhealthy != 0 && h.wasPrimary(e.target.index, e.begin, cmp.Or(e.end, h.end))))
		}) || slices.ContainsFunc(h.records, func(r record) bool {
		return r.isAfter(o) && ((r.Intent.Forced && r.from == o.server) || (!h.isDurable && r.Intent.Kind == "failover"))
	})
}

// reportsLoss reports whether Remora has told the operator about the loss of a write. `holders` are
// the servers that still have its row.
func (h *history) reportsLoss(o operation, holders []int) bool {
	namesHolder := func(f finding) bool {
		return f.Code == "PrimaryHistoryShortened" ||
			(slices.Contains(lossFindings, f.Code) && (f.server == o.server || slices.Contains(holders, f.server)))
	}
	return slices.ContainsFunc(h.records, func(r record) bool { return r.Loss.HasLoss && r.isAfter(o) }) ||
		slices.ContainsFunc(h.samples, func(s sample) bool {
			return s.at.After(o.done) && (slices.ContainsFunc(s.Writes.Actions, warnsOfLoss) || h.namesDeletedLoss(s) ||
				slices.ContainsFunc(s.Findings, namesHolder))
		})
}

// checkDurability judges each acknowledged write that the holder lacks. `others` are the rows of
// the servers, by number.
func (h *history) checkDurability(holder string, rows rowSet, others map[int]rowSet) (list []Violation) {
	lost := h.lostRows(rows)
	if len(lost) == 0 {
		return nil
	}
	describe := func(o operation) string {
		return fmt.Sprintf("%s lacks %d acknowledged rows; db%d acknowledged one at %s", holder, len(lost), o.server,
			h.clock(o.done))
	}
	isUnreported := func(o operation) bool {
		return !h.reportsLoss(o, slices.DeleteFunc(slices.Collect(maps.Keys(others)), func(server int) bool {
			return !others[server][o.token]
		}))
	}
	if n := slices.IndexFunc(lost, func(o operation) bool { return !h.mayLose(o) }); n >= 0 {
		rule := "loss without a failure"
		if h.isDurable {
			rule = "loss under semi_sync"
		}
		list = append(list, Violation{Check: Durability, Rule: rule, Detail: describe(lost[n])})
	} else if n := slices.IndexFunc(lost, isUnreported); n >= 0 {
		list = append(list, Violation{Check: Durability, Rule: "unreported loss", Detail: describe(lost[n])})
	}
	recorded, isExact, detail := 0, true, describe(lost[0])
	for _, r := range h.records {
		if _, precision := r.whole.LostSet(); precision == model.LossExact {
			recorded += int(r.whole.KnownLoss())
		} else if r.Loss.HasLoss {
			isExact = false
		}
	}
	if isExact && recorded > 0 && recorded < len(lost) {
		list = append(list, Violation{Check: Truth, Rule: "loss recorded too small",
			Detail: fmt.Sprintf("the recoveries record a loss of exactly %d transactions, but %s", recorded, detail)})
	}
	return list
}

func disablesNode(e episode) bool { return e.isOnNode() && e.effect&unusable != 0 }

func takesOutOfService(node int) func(episode) bool {
	return func(e episode) bool { return e.effect&outOfService != 0 && e.target.index == node }
}
