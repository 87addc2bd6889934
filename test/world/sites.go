package world

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
)

// Two sites are two worlds with the same host names. All traffic between them passes the host
// gateway of both networks. The servers of west have another port.
const (
	east, west = "east", "west"
	gateway    = "gateway"
	purgedLogs = "1236: the source has purged the binary logs that the replica needs"
)

// NewSites returns the active one of two sites. Their options need a judge.
func NewSites(o Options) *World {
	o.Site = east
	active := New(o)
	o.Site, o.Seed = west, ^o.Seed
	standby := newWorld(o, active.shared)
	active.mu.Lock()
	defer active.mu.Unlock()
	active.other, standby.other = standby, active
	standby.servers[0].readOnly, standby.servers[0].event = true, false
	return active
}

// sites returns this world, and then the other site if there is one.
func (w *World) sites() []*World {
	if w.other == nil {
		return []*World{w}
	}
	return []*World{w, w.other}
}

func (w *World) site(name string) *World {
	if w.other != nil && w.other.options.Site == name {
		return w.other
	}
	return w
}

// active returns the site whose ledger allows writes, or else this one. The caller holds the mutex.
func (w *World) active() *World {
	if w.other != nil && !w.checks.mayWrite() && w.other.checks.mayWrite() {
		return w.other
	}
	return w
}

func (w *World) configureSite(cfg *config.Config) {
	spec, name := cfg.Clusters[Cluster], w.other.options.Site
	spec.Policy.Clone.Command, cfg.Commands["clone"] = "clone", "{server} {donor}"
	spec.Policy.Switchover.MaxLag = policy.Duration(2 * time.Second)
	spec.Upstream = policy.Upstream{Role: policy.RoleActive, Site: name,
		ForwardTo: []topology.Addr{topology.Addr(name + ":6033")},
		Addresses: xslices.Map(w.other.servers, func(s *server) topology.Addr { return s.addr })}
	if w.options.Site == west {
		spec.Upstream.Role = policy.RoleStandby
	}
	cfg.Clusters[Cluster], cfg.Sites, cfg.Discovery.Allow = spec, map[string]config.Site{name: {}}, []string{"*"}
}

// cross waits until a packet has come from a host of this site to one of the other.
func (w *World) cross(ctx context.Context, from, to string, kind Traffic) error {
	if err := w.net.pass(ctx, from, gateway, kind); err != nil {
		return err
	}
	return w.other.net.pass(ctx, gateway, to, kind)
}

// send waits until a packet has come to a server of either site.
func (s *server) send(ctx context.Context, to *server) error {
	if s.w != to.w {
		return s.w.cross(ctx, s.host, to.host, SQLPort)
	}
	return s.w.net.pass(ctx, s.host, to.host, SQLPort)
}

var errForwarded = errors.New("the proxy forwards writes")

// forward sends a write through a running proxy of the other site.
func (x *proxyServer) forward(ctx context.Context, id int) (before int, by topology.Addr, foreign bool, err error) {
	other := x.w.other
	x.w.mu.Lock()
	running := xslices.Filter(other.nodes, func(n *node) bool { return n.isInService && n.proxy.up })
	x.w.mu.Unlock()
	if len(running) == 0 {
		return 0, "", false, errRefused
	}
	next := running[id%len(running)].proxy
	if x.w.cross(ctx, x.host, next.host, SQLPort) != nil {
		return 0, "", false, errHeld
	}
	before, by, foreign, err = next.execute(ctx, id)
	if other.cross(ctx, next.host, x.host, SQLPort) != nil {
		return 0, "", false, errLost
	}
	return before, by, foreign, err
}

// followsUpstream reports whether the channel of the server is the one from the other site. Unlike
// a real applier, that of this channel never waits for an acknowledgement.
func (s *server) followsUpstream() bool {
	source := s.w.server(s.source)
	return source != nil && source.w != s.w
}

func (s *server) leaveUpstream() {
	if s.followsUpstream() {
		s.forget()
	}
}

func (s *server) detach() {
	if !s.followsUpstream() {
		s.forget()
	}
}

func (s *server) setUpstream(source topology.Addr) {
	s.forget()
	s.source, s.untried, s.semiRepl = source, true, false
}

// becomeTop is what a closed site does instead of making a server writable. It returns false at a
// site that may write. The caller holds the mutex.
func (s *server) becomeTop(step model.Step) bool {
	if step.Upstream == nil || step.Upstream.StandbySource == "" {
		return false
	}
	if !s.followsUpstream() {
		s.setUpstream(step.Upstream.StandbySource)
	}
	s.setSemiSync(step.SemiSync)
	s.readOnly = true
	return true
}

func (s *server) followUpstream(ctx context.Context, step model.Step) error {
	s.w.mu.Lock()
	s.setUpstream(step.Source)
	s.startSQL()
	s.startIO()
	s.w.mu.Unlock()
	return s.receives(ctx)
}

// sitePort implements leader.UpstreamReader and leader.Commands.
type sitePort struct{ p *process }

func (sitePort) IsRefusedLogin(error) bool              { return false }
func (sitePort) CloseUpstreamSessions(...topology.Addr) {}

func (x sitePort) ReadUpstream(ctx context.Context, a topology.Addr) (readOnly bool, executed gtid.Set, err error) {
	w := x.p.node.w
	s := w.serverNamed(string(a))
	if err := cmp.Or(x.p.enter(ctx), w.cross(ctx, x.p.host, s.host, SQLPort)); err != nil {
		return false, executed, err
	}
	w.mu.Lock()
	readOnly, executed = s.readOnly, s.set()
	if !s.up || s.fault != "" {
		err = errRefused
	}
	w.mu.Unlock()
	return readOnly, executed, cmp.Or(w.other.cross(ctx, s.host, x.p.host, SQLPort), err)
}

func (x sitePort) ask(ctx context.Context, _, cluster string, hasNews bool) (r model.SiteReport, err error) {
	w := x.p.node.w
	leader := w.other.leaderProcess()
	w.mu.Lock()
	isRefused := w.other.ailing[ailment{RefuseReports, gateway}] > 0
	w.mu.Unlock()
	if err := x.p.enter(ctx); err != nil || leader == nil || isRefused {
		return r, cmp.Or(err, api.ErrNoLeader)
	}
	if err := w.cross(ctx, x.p.host, leader.host, APIPort); err != nil {
		return r, err
	}
	if err := leader.enter(ctx); err != nil {
		return r, err
	}
	r, err = leader.sidecar.SiteReport(ctx, cluster, api.SiteQuestion{HasNews: hasNews})
	return r, cmp.Or(w.other.cross(ctx, leader.host, x.p.host, APIPort), err)
}

// Run is the clone command.
func (x sitePort) Run(ctx context.Context, cmd hooks.Command) hooks.Result {
	w := x.p.node.w
	words := strings.Fields(strings.ReplaceAll(cmd.Args[len(cmd.Args)-1], "'", ""))
	target, donor := w.serverNamed(words[0]), w.serverNamed(words[1])
	sleep(ctx, time.Second)
	if err := cmp.Or(donor.send(ctx, target), x.p.enter(ctx)); err != nil {
		return hooks.Result{Exit: 1, Err: err}
	}
	w.mu.Lock()
	canCopy := target.up && donor.up
	if !target.readOnly || !slices.Contains(w.servers, target) {
		w.failLocked("invariant 4: a copy replaces the data of %s, which is no replica of this site", target.addr)
	}
	w.mu.Unlock()
	if !canCopy {
		return hooks.Result{Exit: 1, Err: errRefused}
	}
	target.crash(false)
	w.mu.Lock()
	target.forget()
	target.copyData(donor)
	w.checks.opened[target.addr] = time.Now()
	w.eventLocked("%s is a copy of %s", target.addr, donor.addr)
	w.mu.Unlock()
	target.restart(false)
	return hooks.Result{}
}
