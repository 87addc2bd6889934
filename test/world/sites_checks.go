package world

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
)

// The faults and commands that only two sites have.
const (
	SwitchSites   FaultKind = "switch the sites"
	TakeOver      FaultKind = "take over"
	CutLink       FaultKind = "cut the link"
	RefuseReports FaultKind = "refuse the questions of the other fleet"
	PurgeLogs     FaultKind = "miss purged logs"
	LoseLedger    FaultKind = "lose the ledger" // all sidecars start with an empty disk
	// RestoreLedger is the same, but one sidecar gets the ledger from the start of the schedule.
	RestoreLedger FaultKind = "restore an old ledger"
)

var siteFaults = map[FaultKind]func(*World, Fault) (end func()){
	SwitchSites:   func(w *World, _ Fault) func() { return w.orderSoon(model.SiteSwitch) },
	TakeOver:      func(w *World, _ Fault) func() { return w.orderSoon(model.SiteTakeover) },
	RefuseReports: func(w *World, f Fault) func() { return w.afflict(ailment{f.Kind, gateway}) },
	CutLink:       (*World).cutLink,
	PurgeLogs:     (*World).missPurgedLogs,
	LoseLedger:    (*World).loseLedger,
	RestoreLedger: (*World).loseLedger,
}

// notAtSites change what the configuration of the other site lists, or open a server by hand.
var notAtSites = []FaultKind{Rename, ReuseAddress, Join, Remove, Leave, Drain, Reconfigure, EditProxy, OpenServer}

// AtSites returns the schedule for two sites. Its faults strike one of them, around the time of a
// switch, a takeover or a rebuild.
func (s Schedule) AtSites() Schedule {
	const start = 4 * time.Second // the sites need longer to settle
	d := drawer{r: draws(s.Seed, 60), s: &s}
	s.HasSites, s.IsJudged, s.Manual, s.Faulty = true, true, false, ""
	s.Faults = slices.DeleteFunc(slices.Clone(s.Faults), func(f Fault) bool {
		return slices.Contains(notAtSites, f.Kind) || slices.Contains(f.Who, spareVoter) || slices.Contains(f.Who, spareAgent)
	})
	site, first := pick(d.r, east, west), start+faultsFrom
	for n := range s.Faults {
		s.Faults[n].At, s.Faults[n].Site = s.Faults[n].At+start, site
		first = s.Faults[0].At
	}
	story := pick(d.r, d.siteSwitch, d.siteSwitch, d.siteSwitch, d.takeover, d.takeover, d.brokenStandby, d.newLedger)
	added := story(first - d.between(0, pick(d.r, 30*time.Millisecond, time.Second/2, 2*time.Second)))
	s.Faults = append(s.Faults, added...)
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return s
}

// siteSwitch switches there and back. Often the link fails during the first switch.
func (d *drawer) siteSwitch(at time.Duration) []Fault {
	faults := []Fault{{At: at, Kind: SwitchSites, Site: east},
		{At: at + d.between(2*time.Second, 8*time.Second), Kind: SwitchSites, Site: west}}
	if d.r.IntN(3) == 0 {
		return faults
	}
	cut := Fault{At: at + d.between(0, 50*time.Millisecond), For: d.between(time.Second, 15*time.Second),
		Kind: pick(d.r, CutLink, CutLink, RefuseReports), Site: pick(d.r, east, west),
		Traffic: pick(d.r, AllTraffic, APIPort, SQLPort)}
	if cut.Traffic == SQLPort { // the standby then lacks the last writes before the seal
		cut.At -= 200 * time.Millisecond
	}
	return append(faults, cut)
}

// takeover cuts the active site off. Sometimes that site also restarts completely.
func (d *drawer) takeover(at time.Duration) []Fault {
	faults := []Fault{{At: at, For: d.between(6*time.Second, 12*time.Second), Kind: CutLink, Site: east},
		{At: at + d.between(3*time.Second, 6*time.Second), Kind: TakeOver, Site: west}}
	if d.r.IntN(3) > 0 {
		return faults
	}
	off := d.between(time.Second, 8*time.Second)
	return append(faults, Fault{At: at, For: off, Kind: KillHost, Who: nodeNames, Site: east},
		Fault{At: at, For: off, Kind: Crash, Who: append(d.replicas(), "a"), Site: east})
}

func (d *drawer) brokenStandby(at time.Duration) []Fault {
	return []Fault{pick(d.r, Fault{At: at, Kind: PurgeLogs, Site: west},
		Fault{At: at, Kind: Errant, Who: []string{"primary"}, Site: west})}
}

// newLedger replaces the other faults, because it deletes the records of their recoveries.
func (d *drawer) newLedger(at time.Duration) []Fault {
	site, loss := pick(d.r, east, west), at+3*time.Second
	d.s.Faults = nil
	faults := []Fault{{At: at, Kind: SwitchSites, Site: east},
		{At: loss, For: time.Second, Kind: pick(d.r, LoseLedger, RestoreLedger), Site: site},
		{At: loss, For: d.between(0, 12*time.Second), Kind: CutLink, Site: site},
		{At: loss, For: time.Second, Kind: Crash, Who: []string{"a"}, Site: site}}
	return faults[d.r.IntN(2) : 3+d.r.IntN(2)]
}

// order returns the command that begins an operation.
func order(kind model.OperationKind) func(context.Context, *process, advice.Action, string) error {
	return func(ctx context.Context, p *process, a advice.Action, id string) error {
		w := p.node.w
		w.mu.Lock()
		w.isTakenOver = w.isTakenOver || kind == model.SiteTakeover
		w.mu.Unlock()
		r := api.OperationRequest{ID: id, Order: model.Order{Kind: kind, By: "the world"}}
		r.AllowDataLoss = a.Kind == advice.ForceRebuildSite
		_, err := p.sidecar.BeginOperation(ctx, Cluster, r)
		return err
	}
}

func (w *World) orderSoon(kind model.OperationKind) (end func()) {
	w.running.Go(func() {
		_ = w.command(string(kind), func(ctx context.Context, p *process) error {
			return order(kind)(ctx, p, advice.Action{}, fmt.Sprint(kind, time.Since(w.began)))
		})
	})
	return func() {}
}

// followLastAdvice is an operator who has waited in vain. He resumes a failed rebuild if its remedy
// says so, and runs the commands for the site that the status offers later than first.
func (w *World) followLastAdvice() {
	s, _ := w.status()
	for _, op := range s.Operations {
		if op.Kind == model.SiteRebuild && op.State == model.OperationFailed && strings.Contains(op.Remedy, "operation resume") {
			_ = w.command("operation resume", func(ctx context.Context, p *process) error {
				_, err := p.sidecar.ControlOperation(ctx, Cluster, op.ID, api.ControlRequest{Action: "resume"})
				return err
			})
			return
		}
	}
	actions := s.Next.Actions
	for _, x := range s.Findings {
		actions = slices.Concat(actions, x.Actions)
		if x.Code == "RejoinFailed" { // a rebuild has left it out
			r := model.RejoinRequest{Server: x.Server, Clone: true, AllowDataLoss: true}
			_ = w.command("rejoin --clone", func(ctx context.Context, p *process) error {
				_, err := p.sidecar.BeginOperation(ctx, Cluster, api.OperationRequest{ID: rand.Text(), Order: r.Order(), Wait: true})
				return err
			})
		}
	}
	for _, a := range actions {
		if strings.HasPrefix(a.Command, "remora site ") && w.follow(a) == nil {
			return
		}
	}
}

func (w *World) cutLink(f Fault) (end func()) {
	hosts := w.hosts(nodeNames)
	for _, s := range w.servers {
		hosts = append(hosts, s.host)
	}
	cut := func(by int) {
		for _, host := range hosts {
			w.net.cut(host, gateway, f.Traffic, by)
			w.net.cut(gateway, host, f.Traffic, by)
		}
	}
	cut(1)
	return func() { cut(-1) }
}

func (w *World) missPurgedLogs(Fault) (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.servers {
		s.isOutdated = true
		if s.followsUpstream() {
			s.failIO(purgedLogs)
		}
	}
	return func() {}
}

func (w *World) loseLedger(f Fault) (end func()) {
	nodes := w.nodes[:len(nodeNames)]
	for _, n := range nodes {
		n.kill()
		n.proxy.crash()
	}
	return func() {
		w.mu.Lock()
		*w.checks = *newChecks(w)
		for _, n := range nodes {
			n.disk, n.lease, n.proxy.newest, n.proxy.durable = newDisk(), nil, 0, 0
		}
		w.mu.Unlock()
		if f.Kind == RestoreLedger {
			w.restoreOn(nodes[0])
		}
		for _, n := range nodes {
			n.proxy.restart()
			n.restart()
		}
	}
}

// restoreOn is `remora fleet recover` from the backup, followed by `remora resume`.
func (w *World) restoreOn(n *node) {
	self := ledger.Node{Name: n.name, ID: n.disk.idOf(n.name), Raft: raftAddr(n.name), API: apiAddr(n.name), Proxy: true}
	state := w.backup.Recovered(ledger.Recovery{Fleet: "restored", At: time.Now(), Node: self})
	state.Paused = nil
	if err := consensus.Seed(&n.disk.stores, state, consensus.Peer{ID: self.ID, Addr: self.Raft}); err != nil {
		w.fail("the ledger cannot be restored: %v", err)
	}
}

func (c *checks) mayWrite() bool { return c.now.Site == nil || c.now.Site.State.MayWrite() }

// oneActiveSite checks invariant 1 for two sites. The caller holds the mutex.
func (c *checks) oneActiveSite() {
	w := c.w
	if w.other == nil || w.isTakenOver {
		return
	}
	commits := func(s *server) bool { return s.up && !s.readOnly && s.w.checks.routed(s) && s.w.checks.canCommit(s) }
	if slices.ContainsFunc(w.servers, commits) && slices.ContainsFunc(w.other.servers, commits) {
		w.failLocked("invariant 1: both sites accept writes, and nobody has taken over")
	}
	forwards := func(n *node) bool { return n.proxy.forwards && n.proxy.thaw == nil }
	if slices.ContainsFunc(w.nodes, forwards) && slices.ContainsFunc(w.other.nodes, forwards) {
		w.failLocked("forwarding: the proxies of the sites send writes to each other")
	}
}

// unsettledRole requires one active site and one standby.
func (w *World) unsettledRole() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	own, other := w.checks.now.Site, w.other.checks.now.Site
	if own == nil || other == nil {
		return "a site has no role"
	}
	if own.State == other.State || (own.State != model.SiteActive && own.State != model.SiteStandby) {
		return fmt.Sprintf("the site is %s, and the other one %s", own.State, other.State)
	}
	for _, op := range w.checks.now.Operations {
		if op.IsOpen() {
			return op.String() + " is open"
		}
	}
	return ""
}

// unsettledStandby requires that the top server has the writes of the active site, and no others.
// The caller holds the mutex.
func (w *World) unsettledStandby(top *server) string {
	source := w.server(w.other.checks.now.Route.Writer)
	if source == nil {
		return "the other site has no primary"
	}
	if w.server(top.source) != source || top.io != topology.ThreadYes || !top.sql || !top.readOnly {
		return fmt.Sprintf("%s does not follow %s: %s%s", top.addr, source.addr, top.ioError, top.sqlError)
	}
	if slices.ContainsFunc(source.lacks(top), func(t *txn) bool { return t.write != 0 }) {
		return fmt.Sprintf("%s has writes that %s lacks", top.addr, source.addr)
	}
	if slices.ContainsFunc(top.lacks(source), func(t *txn) bool { return time.Since(source.got[t]) > known }) {
		return fmt.Sprintf("%s lacks transactions of %s", top.addr, source.addr)
	}
	for _, n := range w.nodes {
		if n.isInService && !n.proxy.forwards {
			return fmt.Sprintf("the proxy of %s does not forward writes", n.name)
		}
	}
	return w.unsettledReplicas(top)
}

// comesFromUpstream reports whether this site is a standby, and the writable primary of the other
// site has a transaction. A new top server gets it from there. The caller holds the mutex.
func (c *checks) comesFromUpstream(t *txn) bool {
	if c.w.other == nil || c.mayWrite() {
		return false
	}
	return slices.ContainsFunc(c.w.other.servers, func(s *server) bool {
		_, has := s.at[t]
		return has && s.up && !s.readOnly
	})
}
