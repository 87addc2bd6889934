package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// A voter is much closer if its round trip to the primaries is at most half that of the leader,
	// and shorter by closerBy. It must be so for closerFor, in each check.
	closerBy, closerFor, closerCheck = 5 * time.Millisecond, time.Minute, 5 * time.Second
	// formerLeaderFor is how long the leadership does not return to the last leader for its distance.
	// An operator or a problem has taken it away.
	formerLeaderFor = time.Hour
)

// watchDistance transfers the leadership to a voter that is much closer to the primaries, because
// each step of a recovery takes round trips. It runs until the term ends.
func (t *Term) watchDistance(ctx context.Context) {
	began, former := time.Now(), formerLeader(t.Ports.Consensus.State(), t.Config.Node)
	var candidate string
	var since time.Time
	for async.Sleep(ctx, closerCheck) {
		self, others := t.fitnesses()
		others = slices.DeleteFunc(others, func(o fitness) bool {
			return o.node == former && time.Since(began) < formerLeaderFor
		})
		roundTrips := t.roundTrips()
		if to := closest(self, others, roundTrips); to != candidate || to == "" || !t.isQuiet() {
			candidate, since = to, time.Now()
		}
		if time.Since(since) < closerFor || !t.mayHandOver(&self) {
			continue
		}
		why := fmt.Sprintf("%s is closer to the primaries than %s (round trip %s instead of %s)", candidate, self.node,
			phrase.Duration(roundTrips[candidate]), phrase.Duration(roundTrips[self.node]))
		t.Log.Info("transferring the leadership", "to", candidate, "reason", why)
		t.Recorder.Add(event.Event{Kind: event.LeaderChanged, Title: "Transferring the leadership to " + candidate,
			Message: why + ", so it becomes the leader."})
		bounded, cancel := context.WithTimeout(ctx, HandoverTime)
		t.Recorder.Flush(bounded)
		if err := t.TransferTo(bounded, candidate, why); err != nil && ctx.Err() == nil {
			t.Log.Warn("leadership not transferred", "to", candidate, "error", err)
			former, began = candidate, time.Now()
		}
		cancel()
		candidate = ""
	}
}

// closest returns the voter that is much closer than the leader, and as fit; empty if there is
// none.
func closest(self fitness, others []fitness, roundTrips map[string]time.Duration) (best string) {
	own := roundTrips[self.node]
	limit := min(own/2, own-closerBy)
	for _, o := range others {
		if d := roundTrips[o.node]; d > 0 && d <= limit && o.reason() == nil {
			best, limit = o.node, d
		}
	}
	return best
}

// roundTrips returns the mean round trip of each voter to the primaries that it probes.
func (t *Term) roundTrips() map[string]time.Duration {
	var primaries []topology.Addr
	for _, cl := range t.Ports.Consensus.State().Clusters {
		primaries = append(primaries, cl.Route.Writer)
	}
	sums, counts := map[string]time.Duration{}, map[string]int{}
	for _, v := range append(t.Evidence.All(t.Config.Node, primaries), t.Observer.Views(primaries)...) {
		if v.Reach == topology.Answered && v.RoundTrip > 0 {
			sums[v.Observer] += v.RoundTrip.D()
			counts[v.Observer]++
		}
	}
	for node, n := range counts {
		sums[node] /= time.Duration(n)
	}
	return sums
}

// isQuiet reports whether no cluster needs a change, and none is paused for maintenance.
func (t *Term) isQuiet() bool {
	state := t.Ports.Consensus.State()
	for name, ctl := range t.controllers() {
		v, cl := ctl.LastExamination(), state.Clusters[name]
		isChanging := cl.Intent != nil || cl.Operations.CurrentMove() != nil
		isChangeDue := v.Decision.Intent != nil || len(v.Repairs) > 0
		if isChanging || isChangeDue || state.PauseOf(name) != nil {
			return false
		}
	}
	return true
}

// formerLeader returns the last other leader in the events; empty if there is none.
func formerLeader(state *ledger.State, self string) string {
	list, _ := state.Events.After(0)
	for _, e := range slices.Backward(list) {
		if node := e.Details["node"]; e.Kind == event.LeaderChanged && node != "" && node != self {
			return node
		}
	}
	return ""
}
