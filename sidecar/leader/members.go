package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/raft/membership"
)

const (
	// membersInterval is how often the leader compares the ledger with Raft's configuration.
	membersInterval = 200 * time.Millisecond
	// changeTimeout limits one change of Raft's configuration.
	changeTimeout = 5 * time.Second
)

// members returns the nodes that are or should be members of Raft.
func (t *Term) members() (list []membership.Member) {
	state, peers, now := t.Ports.Consensus.State(), t.Ports.Consensus.Peers(), t.Ports.Clock().Boot
	for _, n := range state.NodesWith(ledger.Voter, ledger.Joining) {
		list = append(list, membership.Member{Name: n.Name, ID: n.ID, Addr: n.Raft, IsRecorded: n.Role == ledger.Voter})
	}
	for _, p := range peers {
		i := slices.IndexFunc(list, func(m membership.Member) bool { return m.ID == p.ID })
		if i < 0 {
			i, list = len(list), append(list, membership.Member{Name: consensus.NameOf(p.ID), ID: p.ID})
		}
		m := &list[i]
		m.RaftAddr, m.Votes = p.Addr, !p.NonVoter
		m.IsHealthy = m.Addr != "" && t.keepsUp(m.Name, p, state.Index, now)
	}
	return list
}

// keepMembers changes Raft's configuration as the ledger says, and removes expired agents, until
// the term ends.
func (t *Term) keepMembers(ctx context.Context) {
	for async.Sleep(ctx, membersInterval) {
		if action, m := membership.Next(t.members()); action != "" {
			if err := t.changeMember(ctx, action, m); err != nil {
				t.Log.Warn("member not changed", "action", action, "member", m.ID, "error", err)
			} else {
				t.Log.Info("member changed", "action", action, "member", m.ID)
			}
		}
		t.removeExpiredAgents(ctx)
	}
}

func (t *Term) changeMember(ctx context.Context, action membership.Action, m membership.Member) (err error) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	switch action {
	case membership.Add, membership.Promote:
		err = t.Ports.Consensus.SetPeer(ctx, consensus.Peer{ID: m.ID, Addr: m.Addr, NonVoter: action == membership.Add})
	case membership.Remove:
		err = t.Ports.Consensus.RemovePeer(ctx, m.ID)
	case membership.Record:
		_, err = t.Proposer.Commit(ctx, ledger.Command{RecordVoter: &ledger.RecordVoter{Name: m.Name, ID: m.ID}})
	}
	return err
}

// removeExpiredAgents removes the agents whose proxies certainly route nothing any more.
func (t *Term) removeExpiredAgents(ctx context.Context) {
	state := t.Ports.Consensus.State()
	t.Evidence.Forget(state, time.Now())
	for name, n := range state.Nodes {
		after := t.Evidence.RemoveAfter(&n).D()
		if after == 0 || !t.Evidence.Leases.Withhold(name, t.Ports.Clock().Boot-after) {
			continue
		}
		if _, err := t.forgetNode(ctx, name, "", true); err != nil {
			t.Log.Debug("expired agent not removed", "node", name, "error", err)
		}
	}
}

// forgetNode removes a node from the ledger. If its leases are withheld, that ends when the result
// is certain.
func (t *Term) forgetNode(ctx context.Context, name, by string, isWithheld bool) (ledger.Result, error) {
	res, err := t.Proposer.Commit(ctx, ledger.Command{By: by, ForgetNode: &ledger.ForgetNode{Name: name}})
	if isWithheld && (err == nil || res.IsRefused()) {
		t.Evidence.Leases.Forget(name)
	}
	return res, err
}

// Admit lets a node join the fleet, or records the new addresses of a member.
func (t *Term) Admit(ctx context.Context, h peer.Hello) error {
	if err := ledger.CheckPeer(h.Name, h.Format); err != nil {
		return api.Refusef("%s", err)
	}
	if !t.admitting.Take(ctx) {
		return ctx.Err()
	}
	defer t.admitting.End()
	state := t.Ports.Consensus.State()
	n := state.Nodes[h.Name]
	if n.ID == h.ID && n.Raft == h.Raft && n.API == h.API {
		return nil
	}
	if why := t.refuseAdmission(h, state); why != nil {
		return &api.RefusedError{Message: why.String()}
	}
	// Its first report registers its proxy. So a node that never completes its start delays
	// nothing.
	n.Name, n.ID, n.Raft, n.API, n.Role = h.Name, h.ID, h.Raft, h.API, ledger.Joining
	_, err := t.Proposer.Commit(ctx, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: n}})
	return err
}

func (t *Term) refuseAdmission(h peer.Hello, state *ledger.State) *reason.Reason {
	old, isKnown := state.Nodes[h.Name]
	others := slices.DeleteFunc(state.NodesWith(ledger.Voter, ledger.Joining),
		func(n ledger.Node) bool { return n.Name == h.Name })
	for _, n := range others {
		// Members can swap their addresses, for example in containers.
		mayHaveMoved := old.ID == h.ID && t.Evidence.IsSilent(n.Name, t.Ports.Clock().Boot)
		if !mayHaveMoved && (n.Raft == h.Raft || n.API == h.API) {
			return reason.Newf("node %s already uses the same address; remove that node first, or use different "+
				"addresses", n.Name)
		}
	}
	switch {
	case old.ID == h.ID:
		return nil
	case !h.IsEmpty:
		return reason.New("this node's data_dir belongs to another fleet; stop the sidecar, run `remora node reset`, and " +
			"start the sidecar again")
	case h.Format < state.Version:
		return reason.Newf("this node does not support format version %d; upgrade Remora on this node", state.Version)
	case len(others) >= topology.MaxVoters:
		return reason.Newf("a fleet can have at most %d voters; use `role: agent` to add more "+
			"proxies", topology.MaxVoters)
	case isKnown && old.API != h.API: // the proxy at the old address may still route writes
		return reason.Newf("the fleet already has a node named %s at %s; use another name, or run `remora node remove "+
			"%[1]s`",
			h.Name, old.API)
	case isKnown && (h.Name == t.Config.Node || !t.Evidence.IsSilent(h.Name, t.Ports.Clock().Boot)):
		return reason.Newf("another sidecar with the name %s is still reporting; if two hosts use this name, give this "+
			"node a different name", h.Name)
	}
	return nil
}

// RemoveNode removes a node from the ledger, and waits until it is no member of Raft.
func (t *Term) RemoveNode(ctx context.Context, n ledger.Node, r api.RemoveRequest) error {
	if !t.admitting.Take(ctx) {
		return ctx.Err()
	}
	defer t.admitting.End()
	if why := t.refuseRemoval(n, r); why != nil {
		return api.Refusef("cannot remove %s: %s", n.Name, why)
	}
	if r.DryRun {
		return nil
	}
	mayRoute := n.Proxy && n.Phase != ledger.Drained
	if mayRoute {
		async.Sleep(ctx, max(0, t.Evidence.Leases.TimeUntilFenced(n.Name, t.Ports.Clock().Boot)))
		if !t.Evidence.Leases.Withhold(n.Name, t.Ports.Clock().Boot) {
			return api.Refusef("cannot remove %s yet: its lease may still be valid; stop its sidecar if it is running, "+
				"and try again", n.Name)
		}
	}
	res, err := t.forgetNode(ctx, n.Name, r.By, mayRoute)
	if res.IsRefused() {
		return &api.RefusedError{Message: res.Refused}
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for err == nil && slices.ContainsFunc(t.Ports.Consensus.Peers(), func(p consensus.Peer) bool { return p.ID == n.ID }) {
		if !async.Sleep(ctx, membersInterval/4) {
			return fmt.Errorf("%s was removed, but it keeps its vote until the other voters are healthy", n.Name)
		}
	}
	return err
}

func (t *Term) refuseRemoval(n ledger.Node, r api.RemoveRequest) *reason.Reason {
	if why := membership.RefuseRemoval(t.members(), n.ID); why != nil {
		return why
	}
	isSilent := t.Evidence.IsSilent(n.Name, t.Ports.Clock().Boot)
	switch mayRoute := n.Proxy && n.Phase != ledger.Drained; {
	case n.Role == ledger.Agent && !isSilent:
		return reason.New("the agent is running and would register again; stop it first")
	case mayRoute && isSilent && !r.Force:
		return reason.Newf("its sidecar is not reporting, so its proxy may still route writes. Start the sidecar, or stop "+
			"that ProxySQL and run `remora node remove %s --force`", n.Name)
	case r.DryRun:
		return nil
	case mayRoute && !isSilent:
		return reason.Newf("its proxy is in service; run `remora node drain %s` first", n.Name)
	case n.Name == t.Config.Node:
		return reason.New("it is the leader; run `remora fleet transfer-leader` first")
	}
	return nil
}

// keepsUp reports whether a member of Raft reports no problem, answers in time, and has a recent
// ledger.
func (t *Term) keepsUp(name string, p consensus.Peer, index uint64, now time.Duration) bool {
	if p.ID == t.Ports.Consensus.ID() {
		return true
	}
	report, ok := t.Evidence.Node(name)
	isReporting := ok && report.ID == p.ID && !t.Evidence.IsSilent(name, now)
	if !isReporting || len(report.Trouble) > 0 {
		return false
	}
	limit := t.Config.Lease.TTL.D() / 2
	return time.Since(p.AnsweredAt) < limit && t.Evidence.Leases.LedgerDelay(name, report.Index, index, now) < limit
}
