package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

// recordTimeWithoutLeader records for how long the fleet had no leader before this term, if that
// was longer than a lease. It is the shortest time that a sidecar reports, because a sidecar may
// have been isolated while the others had a leader.
func (t *Term) recordTimeWithoutLeader(ctx context.Context) {
	began, nodes := time.Now(), t.Ports.Consensus.State().Voters()
	if len(t.Ports.Consensus.State().Clusters) == 0 {
		return // a new fleet
	}
	for !t.Evidence.AllReported(nodes, time.Now()) {
		if !async.Sleep(ctx, survey.IdleCycle) {
			return
		}
	}
	var times []time.Duration
	for _, name := range nodes {
		if said, ok := t.Evidence.Node(name); ok {
			times = append(times, said.WithoutLeader)
		}
	}
	if len(times) <= len(nodes)/2 || slices.Min(times) <= t.Config.Lease.TTL.D() {
		return
	}
	lasted := slices.Min(times).Round(100 * time.Millisecond)
	from := began.Add(-lasted).UTC().Format(time.RFC3339)
	t.Recorder.Add(event.Event{Kind: event.NoLeader, At: began, Title: "The fleet had no leader for " +
		phrase.Duration(lasted),
		Message: fmt.Sprintf("The fleet had no leader for at least %s, starting at %s. No failover was possible during "+
			"that time.",
			phrase.Duration(lasted), from),
		Details: map[string]string{"since": from, "duration": lasted.String()}})
	t.Recorder.Flush(ctx) // the next leader could not find this out
}

// Upgrade raises the format version of the fleet to the newest that all members support.
func (t *Term) Upgrade(ctx context.Context, r api.UpgradeRequest) (api.UpgradeReply, error) {
	state := t.Ports.Consensus.State()
	reply := api.UpgradeReply{From: state.Version, To: ledger.Version}
	members := xslices.Map(state.NodesWith(ledger.Voter, ledger.Joining, ledger.Agent),
		func(n ledger.Node) string { return n.Name })
	// A node may have been restarted with another release since its last report.
	asked, limit := time.Now(), t.Config.Lease.TTL.D()
	isOutdated := func(name string) bool {
		said, _ := t.Evidence.Node(name)
		return said.LastReport.Before(asked)
	}
	for slices.ContainsFunc(members, isOutdated) && time.Since(asked) < limit && async.Sleep(ctx, survey.IdleCycle) {
		continue
	}
	var older []string
	for _, name := range members {
		said, _ := t.Evidence.Node(name)
		if isOutdated(name) {
			return reply, api.Refusef("cannot upgrade the fleet: the sidecar on %s is not reporting, so its version is "+
				"unknown. Start the sidecar, and try again", name)
		}
		reply.To = min(reply.To, said.Format)
		if said.Format <= state.Version {
			older = append(older, name)
		}
	}
	switch {
	case len(older) > 0 && len(older) < len(members):
		return reply, api.Refusef("cannot upgrade the fleet: the Remora release on %s supports only format version %d. "+
			"Install the new release on every node first", phrase.List(older), state.Version)
	case reply.To <= reply.From || r.DryRun:
		return reply, nil
	}
	_, err := t.Proposer.Commit(ctx, ledger.Command{By: r.By, Upgrade: &ledger.Upgrade{Version: reply.To}})
	return reply, err
}
