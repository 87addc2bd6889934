package explore

import (
	"slices"
	"time"
)

// history is all that the checks know about a run.
type history struct {
	nodes, servers int
	start, end     time.Time
	operations     []operation // in the order of their ends
	samples        []sample
	episodes       []episode
	records        []record // `remora recovery list` at the end
	// isDurable is true if the policy is semi_sync, and hasFastDisks if commits are not synced.
	isDurable, hasFastDisks bool
	// hasChain is true if the last server replicates from db1.
	hasChain bool
	// replicasNeeded is how many replicas must be healthy, so that enough of them acknowledge.
	replicasNeeded int
	// shunsBrokenReplicas is true if the servers run MariaDB, and ProxySQL has lag limits.
	shunsBrokenReplicas bool
	// isRepeatable extends the time limits of the checks.
	isRepeatable bool
}

type operationKind int

const (
	write operationKind = iota
	read
	// otherWrite is a write whose duration and errors are not judged.
	otherWrite
)

// operation is one statement of a client.
type operation struct {
	kind       operationKind
	node       int
	token      int64 // identifies the row of a write
	sent, done time.Time
	server     int    // the server that answered
	err        string // empty: success
}

func (o operation) isAcknowledgedWrite() bool { return o.kind != read && o.err == "" }

// sample is one answer of `remora status`.
type sample struct {
	at time.Time
	status
	// readers is true for the number of each server that gets reads. Servers that are not listed are
	// missing.
	readers map[int]bool
	// reported is true for the number of each server with a finding.
	reported map[int]bool
}

// episode is the time in which a step was in force for one target.
type episode struct {
	step       Step
	target     *component // nil for a step without a target
	effect     effect
	begin, end time.Time // end is zero while it is in force
	undo       undo
}

// overlaps reports whether the episode has an effect at some time between from and to.
func (e episode) overlaps(from, to time.Time) bool {
	return !e.begin.After(to) && (e.end.IsZero() || e.effect&permanent != 0 || !e.end.Before(from))
}

// isActive is [episode.overlaps] for the step itself, without what it leaves behind.
func (e episode) isActive(from, to time.Time) bool {
	return !e.begin.After(to) && (e.end.IsZero() || !e.end.Before(from))
}

// isOnNode reports whether the target is a sidecar or a proxy.
func (e episode) isOnNode() bool { return e.target != nil && e.target.kind != server }

// excuses reports whether a step explains an error of an operation. The fault of a replica explains
// failed reads. It explains failed writes only if commits or a switchover needed that replica.
func (h *history) excuses(o operation) bool {
	from, faulty, isSwitching := o.sent.Add(-h.deadline(recoveryTime)), map[int]bool{}, false
	for _, e := range h.episodes {
		switch {
		case !e.isActive(from, o.done):
		case e.isOnNode():
			if e.target.index == o.node && (e.effect&hitsClients != 0 || (e.target.kind == proxy && e.effect&unusable != 0)) {
				return true
			}
		case e.effect&unhealthy == 0:
			isSwitching = isSwitching || e.effect&switches != 0
		case e.target == nil || o.kind == read || h.wasPrimary(e.target.index, from, o.done):
			return true
		default:
			faulty[e.target.index] = true
		}
	}
	return len(faulty) > 0 && (isSwitching || h.healthyReplicas(o.sent, faulty) < h.replicasNeeded)
}

// wasPrimary reports whether the status named a server as the primary in a period, or just before
// or after it.
func (h *history) wasPrimary(server int, from, to time.Time) bool {
	last := 0
	for _, s := range h.samples {
		if s.Primary == "" {
			continue
		}
		if !s.at.Before(from) && (last == server || s.primary == server) {
			return true
		}
		if last = s.primary; s.at.After(to) {
			break
		}
	}
	return last == server
}

// healthyReplicas counts the replicas that received at a time, without the faulty ones.
func (h *history) healthyReplicas(at time.Time, faulty map[int]bool) (n int) {
	for _, s := range slices.Backward(h.samples) {
		if s.at.Before(at) && s.leader != "" {
			for _, i := range s.Servers {
				if i.IO == "yes" && !faulty[i.server] && i.server != s.primary {
					n++
				}
			}
			break
		}
	}
	return n
}

// any reports whether a matching episode has an effect between from and to.
func (h *history) any(from, to time.Time, matches func(episode) bool) bool {
	return slices.ContainsFunc(h.episodes, func(e episode) bool { return matches(e) && e.overlaps(from, to) })
}

func having(wanted effect) func(episode) bool {
	return func(e episode) bool { return e.effect&wanted != 0 }
}

// between returns the operations of a kind that ended in a period. Node -1 means all nodes.
func (h *history) between(kind operationKind, node int, from, to time.Time) (list []operation) {
	first, _ := slices.BinarySearchFunc(h.operations, from, func(o operation, t time.Time) int {
		return o.done.Compare(t)
	})
	for _, o := range h.operations[first:] {
		if o.done.After(to) {
			break
		}
		if o.kind == kind && (node < 0 || o.node == node) {
			list = append(list, o)
		}
	}
	return list
}

// experience is what the clients of one proxy saw during a period.
type experience int

const (
	mixed experience = iota
	working
	failing
)

// longestPause is the longest time without a success that still counts as working.
const longestPause = 2 * time.Second

func (h *history) experience(kind operationKind, node int, from, to time.Time) experience {
	last, successes, isSteady := from, 0, true
	for _, o := range h.between(kind, node, from, to) {
		if o.err != "" {
			isSteady = false
			continue
		}
		isSteady = isSteady && o.done.Sub(last) <= longestPause
		last, successes = o.done, successes+1
	}
	switch {
	case successes == 0:
		return failing
	case isSteady && to.Sub(last) <= longestPause:
		return working
	}
	return mixed
}

// lastError describes the newest failure of a kind until a time.
func (h *history) lastError(kind operationKind, node int, until time.Time) string {
	for _, o := range slices.Backward(h.between(kind, node, until.Add(-truthTime), until)) {
		if o.err != "" {
			return o.err
		}
	}
	return "no answer"
}
