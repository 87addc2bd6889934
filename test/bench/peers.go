package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/websites"
)

// ofTool separates the name of a tool from that of its figure.
const ofTool = " · "

// contest gives Remora and its peers the same clients and the same events. All use semi-sync. A
// peer runs as one node, and changes only one proxy.
type contest struct {
	events      []event
	roundTrip   time.Duration
	hasWebsites bool
}

func contests() []Measurement {
	const compared = "kills, freezes and switchovers, compared with orchestrator and replication-manager"
	events := []event{kill, freeze, plannedChange}
	return []Measurement{
		{Name: "peers", About: compared, Times: 10, Run: contest{events: events}.run},
		{Name: "peers-30ms", About: "the same with a round trip of 30 ms between all hosts", Times: 10,
			Run: contest{events: events, roundTrip: 30 * time.Millisecond}.run},
		{Name: "peers-shutdown", About: "the same for a clean shutdown", Times: 5, Run: contest{events: []event{shutdown}}.run},
		{Name: "websites", About: "people edit WordPress and MediaWiki during switchovers, a rolling restart and kills",
			Times: 10, Run: contest{events: []event{plannedChange, waitingChange, rollingRestart, fewKills},
				hasWebsites: true}.run},
	}
}

// contestant is a tool with its servers and clients.
type contestant struct {
	applications.Manager
	name    string
	remora  *applications.Remora // nil for a peer
	nodes   []*lab.Host
	loads   []*lab.Load // one for each round
	editors []*websites.Editors
}

// options gives the tables of the websites room in the caches of the servers.
func (c contest) options() fleet.Options {
	opts := measured()
	if c.hasWebsites {
		opts.Topology.Server.ExtraArgs = slices.Concat(busy, []string{"--innodb-buffer-pool-size=256M", "--table-open-cache=4000"})
	}
	return opts
}

func (c contest) run(ctx context.Context, r *Run) error {
	err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error { return c.playRemora(ctx, r, l, false) })
	if r.Binary != "" { // the run of this version measures the others
		return err
	}
	if !c.hasWebsites && slices.ContainsFunc(c.events, func(e event) bool { return e.command != nil }) {
		planned := contest{events: []event{plannedChange}, roundTrip: c.roundTrip}
		err = errors.Join(err, r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
			return planned.playRemora(ctx, r, l, true)
		}))
	}
	c.playPeer(ctx, r, "orchestrator", r.orchestrator(),
		func(ctx context.Context, l *lab.Lab, opts applications.PeerOptions) (*applications.Peer, error) {
			return applications.StartOrchestrator(ctx, l, opts)
		})
	if !c.hasWebsites { // they cannot reach an isolated network
		manager, _ := exec.LookPath(cmp.Or(os.Getenv("REPLICATION_MANAGER_BIN"), "replication-manager"))
		c.playPeer(ctx, r, "replication-manager", manager, applications.StartReplicationManager)
	}
	return err
}

// playPeer gives each fault new servers, because a peer can leave them in a state that ends the
// measurement.
func (c contest) playPeer(ctx context.Context, r *Run, name, program string,
	start func(context.Context, *lab.Lab, applications.PeerOptions) (*applications.Peer, error)) {
	if program == "" {
		r.Note("%s is not measured: its program was not found", name)
		return
	}
	opts := applications.PeerOptions{Program: program, Servers: c.options().Topology, IsIsolated: !c.hasWebsites,
		RoundTrip: c.roundTrip}
	opts.Servers.Server.Flavor = r.Flavor
	var events []event
	for _, e := range xslices.Filter(c.events, func(e event) bool { return !e.needsRemora }) {
		labs := 1
		if e.fault != nil {
			labs, e.mostRounds = min(r.N, cmp.Or(e.mostRounds, r.opts.PeerFaults, r.N)), 1
		}
		events = append(events, slices.Repeat([]event{e}, labs)...)
	}
	for _, e := range events {
		c.events = []event{e}
		err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
			starting, cancel := context.WithTimeout(ctx, peerRoundLimit)
			defer cancel()
			p, err := start(starting, l, opts)
			if err != nil {
				return err
			}
			return c.play(ctx, r, l, &contestant{Manager: p, name: name, nodes: []*lab.Host{p.Node}})
		})
		if err != nil {
			r.Note("%s has ended early: %v", name, err)
		}
	}
}

const (
	// peerRoundLimit ends the wait for a peer that has given up.
	peerRoundLimit = time.Minute
	// endOfRecovery is how long a peer still changes the servers after the first write.
	endOfRecovery = time.Second
)

func (c contest) playRemora(ctx context.Context, r *Run, l *lab.Lab, isStateless bool) error {
	var f *fleet.Fleet
	restart, err := l.Service(ctx, "restart", func(ctx context.Context, args []string) error {
		return f.DB.ByAddr(args[0]).Restart(ctx)
	})
	if err != nil {
		return err
	}
	opts := c.options()
	opts.Hosts, opts.RoundTrip, opts.IsStateless = c.roundTrip > 0, c.roundTrip, isStateless
	opts.Commands = map[string]string{"restart": restart + " {server}"}
	s, err := r.start(ctx, l, opts)
	if err != nil {
		return err
	}
	f = s.f
	remora := applications.Remora{Fleet: f}
	name := "Remora" + phrase.When(isStateless, ", declared")
	return c.play(ctx, r, l, &contestant{Manager: remora, name: name, remora: &remora, nodes: f.Nodes})
}

func (c contest) play(ctx context.Context, r *Run, l *lab.Lab, t *contestant) (err error) {
	proxies := xslices.Map(t.Proxies(), func(p *lab.Proxy) string { return p.ClientAddr })
	clients := lab.LoadOptions{Writers: 9, Pace: pace, Hosts: t.nodes, Addrs: proxies}
	if c.hasWebsites {
		clients.Writers = 3 // they only measure the pause, and PHP needs the processors
		t.editors, err = startWebsites(ctx, l, proxies)
		if err != nil {
			return err
		}
	}
	for _, e := range c.events {
		for range min(r.N, cmp.Or(e.mostRounds, r.N)) {
			if err := t.measure(ctx, r, l, clients, e); err != nil {
				return fmt.Errorf("%s, %s: %w", t.name, e.name, err)
			}
		}
	}
	return t.verify(ctx, r)
}

func startWebsites(ctx context.Context, l *lab.Lab, proxies []string) ([]*websites.Editors, error) {
	const users = 4
	blog, err := websites.WordPress(ctx, l, proxies)
	if err != nil {
		return nil, err
	}
	wiki, err := websites.MediaWiki(ctx, l, proxies)
	if err != nil {
		return nil, err
	}
	bloggers, blogErr := blog.StartEditors(ctx, l, users)
	authors, wikiErr := wiki.StartEditors(ctx, l, users)
	return []*websites.Editors{bloggers, authors}, errors.Join(blogErr, wikiErr)
}

// measure plays one round of an event. The clients write only during it.
func (t *contestant) measure(ctx context.Context, r *Run, l *lab.Lab, clients lab.LoadOptions, e event) error {
	limit := roundLimit
	if t.remora == nil {
		limit = peerRoundLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := t.CaughtUp(ctx); err != nil {
		return err
	}
	load, err := l.Load(ctx, clients)
	if err != nil {
		return err
	}
	defer load.Stop()
	t.loads = append(t.loads, load)
	if err := wait(ctx, warm+rand.N(time.Second)); err != nil { // at any moment between two polls
		return err
	}
	name, began := t.name+ofTool+e.name, time.Now()
	took, restore, err := e.play(ctx, t, load)
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		r.Count(name+": refusals", 1)
		r.Note("%s: %v", name, err)
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := load.AwaitWrites(ctx, time.Now()); err != nil {
		return err
	}
	seen := load.Window(began, time.Now())
	load.Stop()
	r.Progress("%s: %s", name, seen)
	r.AddTime(name+": no writes", seen.Outage.Duration())
	r.Count(name+": client errors", len(seen.Failures))
	if took > 0 {
		r.AddTime(name+": command", took)
	}
	if t.remora == nil && e.fault != nil { // its next round has new servers
		restore = func(ctx context.Context) error { return wait(ctx, endOfRecovery) }
	}
	return cmp.Or(restore(ctx), t.addEdits(ctx, r, name, lab.Interval{From: began, To: seen.To}))
}

// addEdits records what the users of the websites got in a period, once their edits have ended.
func (t *contestant) addEdits(ctx context.Context, r *Run, name string, period lab.Interval) error {
	if len(t.editors) == 0 {
		return nil
	}
	if err := wait(ctx, warm); err != nil {
		return err
	}
	for _, site := range t.editors {
		longest, failed := time.Duration(0), 0
		edits := site.During(period)
		for _, edit := range edits {
			longest = max(longest, edit.Duration())
			if edit.Err != nil {
				failed++
				r.Note("%s, %s: %v", name, site.Name, edit.Err)
			}
		}
		r.AddTime(name+": longest edit in "+site.Name, longest)
		r.Count(name+": edits in "+site.Name, len(edits))
		r.Count(name+": failed edits in "+site.Name, failed)
	}
	return nil
}

// verify compares all that succeeded with the primary. Only Remora promises that nothing is lost.
func (t *contestant) verify(ctx context.Context, r *Run) error {
	primary, err := t.Primary(ctx)
	if err != nil {
		return err
	}
	lost := 0
	for _, load := range t.loads {
		verdict, err := load.Verify(ctx, primary.DB())
		if err != nil {
			return err
		}
		lost += len(verdict.Lost)
	}
	for _, site := range t.editors {
		site.Stop()
		edits, err := site.Lost(ctx, primary.DB())
		if err != nil {
			return err
		}
		lost += edits
	}
	r.Count(t.name+ofTool+"all: acknowledged writes lost", lost)
	if lost > 0 && t.remora != nil {
		r.AddViolation("%d acknowledged writes were lost", lost)
	}
	return nil
}

// orchestrator returns the program for a comparison; empty if there is none.
func (r *Run) orchestrator() string {
	program, _ := exec.LookPath(cmp.Or(r.opts.Orchestrator, os.Getenv("ORCHESTRATOR_BIN"), "orchestrator"))
	return program
}
