package reporting

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
)

// routesWait is how long an agent's request for routes waits if nothing changes.
const routesWait = 30 * time.Second

// maxAgents limits the agents of a fleet, and maxPatterns the patterns of each. maxProxyReport
// limits the bytes that an agent reports about one cluster, and maxAgentUser those of a user name.
const (
	maxProxyReport = 32 << 10
	// maxAgentAttached is how many connections fit into such a report, even with the longest names.
	maxAgentAttached = 100
	maxAgents        = 4000
	maxPatterns      = 100
	maxAgentUser     = 64
)

var agentName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}\.[0-9a-f]{6}$`)

// ReceiveAgent is like [Receiver.Receive] for an agent. The reply also contains its routes.
// `ended` is closed at the end of the term.
func (r *Receiver) ReceiveAgent(ctx context.Context, a peer.AgentReport,
	ended <-chan struct{}) (reply peer.AgentReply, err error) {
	h, state := reportOfAgent(a.Report), r.Consensus.State()
	if err := r.checkAgent(&a, state); err != nil {
		return reply, err
	}
	h.ID, h.TTL = peer.AgentID(a.Position.Secret), min(h.TTL, r.Config.Lease.TTL)
	if a.Position.Fleet != state.Fleet {
		h.Index, h.SpecsVersion = 0, 0
	}
	if _, isKnown := state.Nodes[h.Node]; a.Leaves && !isKnown {
		return reply, nil
	}
	if newest := newestEpoch(h); newest > state.Base+state.Index { // only voters can raise the epochs
		return reply, api.Refusef("%s reports epoch %d, which comes from another fleet; stop that agent, remove %s "+
			"from its data_dir, restart its ProxySQL, and start the agent again", h.Node, newest, config.AcknowledgedFile)
	}
	if a.Leaves && h.Since != 0 { // until it is removed, its fenced proxy would seem to have failed
		h.Proxies = nil
	}
	if err := r.store(&h, state); err != nil {
		return reply, err
	}
	r.Evidence.notePrepared(h.Node, validPrepared(a.Position.Prepared, state))
	if a.Leaves {
		return reply, r.deregister(ctx, h)
	}
	reply.ReportReply, err = r.grant(ctx, h, ledger.Node{Role: ledger.Agent, Clusters: a.Clusters,
		RemoveAfter: a.RemoveAfter}, func(ctx context.Context) error { return r.rounds.join(ctx, r.Consensus.Verify) })
	if err != nil {
		return reply, err
	}
	view := r.feed.view(r.Consensus.State)
	if pause, ok := view.onlyPause(); ok && a.Wait > 0 && h.Proxies[pause.Cluster].Epoch == pause.Epoch {
		reply.Routes, err = r.nextRoutes(ctx, h.Node, a.Position, min(a.Wait, r.Config.Lease.TTL/4).D(), ended)
	} else {
		reply.Routes, _ = view.routes(h.Node, a.Position)
	}
	if reply.Routes.Specs != nil || h.Since == 0 || a.Position.Index < view.votersAt {
		reply.Voters = r.voters(view.state)
	}
	return reply, err
}

// voters returns [peer.AgentReply.Voters].
func (r *Receiver) voters(state *ledger.State) []string {
	addrs := []string{state.Nodes[r.Config.Node].API}
	for _, n := range state.NodesWith(ledger.Voter) {
		if n.Name != r.Config.Node {
			addrs = append(addrs, n.API)
		}
	}
	return addrs
}

// reportOfAgent keeps only what an agent may report. It has no vote on the state of a server, on
// the time of day or on the rows of other proxies.
func reportOfAgent(h peer.Report) peer.Report {
	proxies := maps.Clone(h.Proxies)
	for cluster, p := range proxies {
		proxies[cluster] = proxyOfAgent(p)
	}
	return peer.Report{
		Node: h.Node, Version: clip(h.Version), Seq: h.Seq, Started: h.Started,
		Since: h.Since, Proxies: proxies, Acknowledged: h.Acknowledged, Index: h.Index, LedgerVersion: h.LedgerVersion,
		Proxy: true, TTL: h.TTL, FenceTime: h.FenceTime, Holds: h.Holds, Problems: h.Problems, Notices: h.Notices,
		SpecsVersion: h.SpecsVersion, IsDrained: h.IsDrained, IsStopping: h.IsStopping, Pod: h.Pod,
	}
}

// proxyOfAgent copies the fields that an agent may report about its own proxy. So a new field is
// ignored until it is listed here.
func proxyOfAgent(p topology.Proxy) topology.Proxy {
	listed := topology.Proxy{
		Epoch: p.Epoch, LastReadEpoch: p.LastReadEpoch, LedgerEpoch: p.LedgerEpoch, NewestEpoch: p.NewestEpoch,
		Writer: p.Writer, Mode: p.Mode, Readers: p.Readers, Unused: p.Unused, IsEmpty: p.IsEmpty,
		IsWriterIdle: p.IsWriterIdle, Attached: topology.LimitConnections(p.Attached, maxAgentAttached),
		ProcessEnded: p.ProcessEnded, Hung: p.Hung, NeverReached: p.NeverReached, LoginRefused: p.LoginRefused,
		CutoffMethod: p.CutoffMethod, Error: p.Error, Conflict: p.Conflict, Drift: truncateMessages(p.Drift),
		Failures: p.Failures, Users: truncateMessages(p.Users), Version: p.Version,
		KillsOnDisconnect: p.KillsOnDisconnect, ShortLimit: clip(p.ShortLimit), RepeatsWrites: clip(p.RepeatsWrites),
		RuleUsers: truncateMessages(p.RuleUsers), OtherHostgroups: p.OtherHostgroups, ClientLimit: clip(p.ClientLimit),
		SharedServers: p.SharedServers, IsErrorHarmless: p.IsErrorHarmless,
	}
	if p.Override != nil {
		// The audit log limits the events of each signature, which is the text in the last
		// parentheses. So an agent can neither sign as an operator nor displace other events.
		signed := *p.Override
		signed.By = phrase.Clip(signed.By, maxAgentUser) + " (reported by an agent)"
		listed.Override = &signed
	}
	if raw, err := json.Marshal(listed); err != nil || len(raw) > maxProxyReport || !isValidOverride(listed.Override) {
		return topology.Proxy{Hung: true, Error: "the agent's report is invalid or too large"}
	}
	listed.Writer, listed.Mode, listed.Version = clip(listed.Writer), clip(listed.Mode), clip(listed.Version)
	listed.Error, listed.Conflict, listed.CutoffMethod = clip(listed.Error), clip(listed.Conflict), clip(listed.CutoffMethod)
	return listed
}

// isValidOverride reports whether an override is nil, or `remora proxy` can have written it.
func isValidOverride(o *topology.Override) bool {
	if o == nil {
		return true
	}
	hasValidMode := slices.Contains([]topology.Mode{topology.Open, topology.Fenced, topology.Observed}, o.Mode)
	hasValidTime := o.At.UTC().Year() >= 2000 && o.At.UTC().Year() <= 9999
	return hasValidMode && hasValidTime && len(o.Primary) <= maxMessageLength
}

func (r *Receiver) checkAgent(a *peer.AgentReport, state *ledger.State) error {
	name := a.Report.Node
	_, isKnown := state.Nodes[name]
	switch err := checkSecret(name, a.Position.Secret, state); {
	case err != nil:
		return err
	case len(a.Clusters) > maxPatterns || len(strings.Join(a.Clusters, "")) > 4*maxMessageLength:
		return fmt.Errorf("%w: agent.clusters on %s is too long; use at most %d short patterns", api.ErrBadInput, name,
			maxPatterns)
	case a.RemoveAfter < 0 || a.RemoveAfter > 2*config.LongestConfirmation:
		return fmt.Errorf("%w: agent.confirm_for on %s must be between 0s and %s", api.ErrBadInput, name,
			config.LongestConfirmation)
	case a.Report.FenceTime > r.Config.Lease.FenceTime:
		return api.Refusef("lease.fence_time on %s must not exceed the leader's value (%s)", name,
			r.Config.Lease.FenceTime)
	case a.Report.LedgerVersion < state.Version:
		return api.Refusef("%s does not support format version %d; upgrade Remora on that node", name, state.Version)
	case !isKnown && len(state.Nodes) >= maxAgents:
		return api.Refusef("the fleet already has %d nodes and cannot accept another agent; see `remora node "+
			"list`", len(state.Nodes))
	}
	return nil
}

// checkSecret returns an error unless a name belongs to the agent that has a secret.
func checkSecret(name, secret string, state *ledger.State) error {
	node, _, _ := strings.Cut(name, ".")
	known, isKnown := state.Nodes[name]
	if !agentName.MatchString(name) || name != peer.AgentName(node, secret) || (isKnown &&
		known.ID != peer.AgentID(secret)) {
		return fmt.Errorf("%w: the name %.80q does not belong to this agent", api.ErrForbidden, name)
	}
	return nil
}

func (r *Receiver) deregister(ctx context.Context, h peer.Report) error {
	if !h.IsDrained {
		return api.Refusef("%s cannot leave the fleet, because it has not fenced its proxy", h.Node)
	}
	res, err := r.Proposer.Commit(ctx, ledger.Command{ForgetNode: &ledger.ForgetNode{Name: h.Node, IsFenced: true}})
	if res.Rule == ledger.RuleUnknown {
		return nil
	}
	return err
}

// AwaitRoutes returns when there is a message that an agent must get at once, at the latest
// after routesWait. If the agent disconnects meanwhile and does not return, it soon counts as
// silent.
func (r *Receiver) AwaitRoutes(ctx context.Context, q peer.RoutesRequest, ended <-chan struct{}) (peer.Routes, error) {
	state := r.Consensus.State()
	if err := checkSecret(q.Node, q.Secret, state); err != nil {
		return peer.Routes{}, err
	}
	if _, isKnown := state.Nodes[q.Node]; !isKnown {
		return peer.Routes{}, fmt.Errorf("agent %s: %w", q.Node, api.ErrNotFound)
	}
	q.Prepared, q.Held = validPrepared(q.Prepared, state), validPrepared(q.Held, state)
	if q.NoWait {
		return r.nextRoutes(ctx, q.Node, q.Position, 0, ended)
	}
	return r.nextRoutes(ctx, q.Node, q.Position, routesWait, ended)
}

// validPrepared copies the plausible IDs of existing clusters. It returns a new map, because a map
// keeps the memory of deleted entries.
func validPrepared(ids map[string]string, state *ledger.State) map[string]string {
	valid := map[string]string{}
	for cluster, id := range ids {
		if state.Specs.Has(cluster) && id == clip(id) {
			valid[cluster] = id
		}
	}
	return valid
}

// nextRoutes waits for routes that an agent must get at once, for at most the time `wait`.
func (r *Receiver) nextRoutes(ctx context.Context, node string, has peer.Position, wait time.Duration,
	ended <-chan struct{}) (peer.Routes, error) {
	prepared, stop := r.feed.preparing.Watch()
	defer stop()
	limit := time.NewTimer(wait)
	defer limit.Stop()
	for {
		_, changed := r.Consensus.Watch()
		view := r.feed.view(r.Consensus.State)
		routes, isNew := view.routes(node, has)
		if isNew && !view.canAwaitReport(routes, has) {
			pause, ok := view.onlyPause()
			routes.NextInReply = ok && routes.Clusters[pause.Cluster].Intent != nil
			routes.Quiet = topology.Duration(view.quietTime(routes, r.Config.Lease))
			return routes, nil
		}
		select {
		case <-changed:
		case <-prepared:
		case <-limit.C:
			return routes, nil
		case <-ended:
			return routes, api.ErrNotLeader
		case <-ctx.Done():
			r.Evidence.noteDisconnect(node, r.Clock().Boot)
			return routes, ctx.Err()
		}
	}
}

// manyNodes is the size of a fleet above which the requests of agents make a pause notably longer.
const manyNodes = 32

// onlyPause returns the paused route of a switchover, if there are many nodes and no other recovery
// needs them. A delayed reply shortens the lease that it grants, so it is not worthwhile otherwise.
func (v feedView) onlyPause() (route topology.Route, ok bool) {
	if len(v.state.Nodes) > manyNodes && len(v.unrouted) == 1 && len(v.prepare) == 0 {
		route = v.state.Clusters[v.unrouted[0]].Desired()
	}
	return route, route.Mode == topology.Paused
}

// quietPerNode is about how long the leader needs to send routes to one agent and to process its
// next two requests.
const quietPerNode = 1200 * time.Microsecond

// largestBroadcast is the size of a fleet above which the simultaneous requests of all agents can
// delay Raft until an election.
const largestBroadcast = 100

// canAwaitReport reports whether no write waits for a message, and too many agents would get it at
// once. Each of them then gets it in the reply to its next report.
func (v feedView) canAwaitReport(routes peer.Routes, has peer.Position) bool {
	return len(v.state.Nodes) > largestBroadcast && routes.Specs == nil && v.writerAt <= has.Index
}

// quietTime returns [peer.Routes.Quiet]. It is 0 unless the routes only open new primaries and no
// other recovery needs the agents.
func (v feedView) quietTime(routes peer.Routes, l config.Lease) time.Duration {
	isUrgent := len(v.unrouted) > 0 || len(v.prepare) > 0 || len(routes.Clusters) == 0
	for _, c := range routes.Clusters {
		isUrgent = isUrgent || !c.Routed()
	}
	if isUrgent {
		return 0
	}
	longest := min(time.Duration(len(v.state.Nodes))*quietPerNode, lease.AgentInterval(l), model.OpeningTime*2/3)
	return longest - jitter(longest/2) // otherwise all agents would return at the same time
}

// silentAgentWait limits how long the preparation of a switchover waits for silent agents. It is
// shorter than the time for which the other proxies stay prepared.
const silentAgentWait = 3 * time.Second

// PrepareAgents returns when each agent of a cluster has reported after the call, or when ctx ends.
// With movesSessions, the agents must also have prepared their proxies for a switchover.
//
// Writes continue meanwhile, so it also waits for a silent agent until its lease has expired. Such
// an agent is often only looking for the leader, and its clients would get errors.
func (r *Receiver) PrepareAgents(ctx context.Context, cluster string, movesSessions bool) {
	id, began := "", time.Now()
	if movesSessions {
		id = rand.Text()
		r.feed.prepare(cluster, id)
		defer r.feed.prepare(cluster, "")
	}
	var giveUp time.Time // zero until an agent is silent
	isAwaited := func(n ledger.Node) bool {
		if !r.Consensus.State().MayRoute(&n, cluster) {
			return false
		}
		switch now := r.Clock().Boot; {
		case !r.Evidence.IsSilent(n.Name, now):
			return !r.Evidence.hasPrepared(n.Name, cluster, id, began)
		case r.Evidence.Leases.TimeUntilFenced(n.Name, now) <= 0:
			return false
		case giveUp.IsZero():
			giveUp = time.Now().Add(silentAgentWait)
		}
		return time.Now().Before(giveUp)
	}
	for slices.ContainsFunc(r.Consensus.State().NodesWith(ledger.Agent), isAwaited) && async.Sleep(ctx, roundSpacing) {
		continue
	}
}

// HoldAgents asks all agents of a cluster to hold writes, and returns after the time of the hold.
// An agent that learns of it late skips it, because it would be out of step with the others.
func (r *Receiver) HoldAgents(ctx context.Context, cluster string, h peer.Hold) {
	offered := min(h.For.D(), model.HoldOpening)
	r.feed.hold(cluster, h)
	async.Sleep(ctx, offered)
	r.feed.hold(cluster, peer.Hold{})
	async.Sleep(ctx, h.For.D()-offered)
}

// roundSpacing is the minimum time between two quorum rounds for the leases of agents.
const roundSpacing = 20 * time.Millisecond

// sharedRounds lets hundreds of agents share one quorum round.
type sharedRounds struct {
	mu     sync.Mutex
	next   *round // has not begun yet
	nextAt time.Time
}

type round struct {
	done chan struct{}
	err  error
}

// join waits for a quorum round that begins after the call.
func (s *sharedRounds) join(ctx context.Context, verify func(context.Context) error) error {
	s.mu.Lock()
	r, isFirst := s.next, s.next == nil
	if isFirst {
		r = &round{done: make(chan struct{})}
		s.next = r
	}
	wait := time.Until(s.nextAt)
	s.mu.Unlock()
	if isFirst {
		async.Sleep(context.WithoutCancel(ctx), max(0, wait))
		s.mu.Lock()
		s.next, s.nextAt = nil, time.Now().Add(roundSpacing)
		s.mu.Unlock()
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		r.err = verify(bounded)
		close(r.done)
	}
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
