package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/websites"
)

// rest is the time between two events. orchestrator needs two polls to see the new roles.
const rest = 2 * time.Second

// contest gives Remora and orchestrator the same clients and the same events. Both use semi-sync.
// orchestrator runs as one node, polls each second, and changes the proxies with hooks.
type contest struct {
	events      []event
	roundTrip   time.Duration
	hasWebsites bool
}

func contests() []Measurement {
	return []Measurement{
		{Name: "orchestrator", About: "switchovers, kills, freezes and shutdowns, compared with orchestrator", Times: 10,
			Run: contest{events: []event{plannedChange, kill, shutdown, freeze}}.run}, // a freeze can end the run of the peer
		{Name: "orchestrator-30ms", About: "switchovers and kills with a round trip of 30 ms between all hosts", Times: 5,
			Run: contest{events: []event{plannedChange, kill}, roundTrip: 30 * time.Millisecond}.run},
		{Name: "websites", About: "people edit WordPress and MediaWiki during switchovers, a rolling restart and kills",
			Times: 10, Run: contest{events: []event{plannedChange, waitingChange, rollingRestart, fewKills},
				hasWebsites: true}.run},
	}
}

// contestant is a tool with its servers and clients.
type contestant struct {
	applications.Manager
	name    string
	remora  *applications.Remora // nil for orchestrator
	nodes   []*lab.Host
	load    *lab.Load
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
	err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error { return c.playRemora(ctx, r, l) })
	if r.Binary != "" { // the run of this version has measured the peer
		return err
	}
	if r.orchestrator() == "" {
		r.Note("orchestrator is not measured: it is not on PATH or in ORCHESTRATOR_BIN")
		return err
	}
	return errors.Join(err, r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		servers := c.options().Topology
		servers.Server.Flavor, servers.Server.DropUnacked = r.Flavor, true
		o, err := applications.StartOrchestrator(ctx, l, r.orchestrator(), servers, c.roundTrip)
		if err != nil {
			return err
		}
		return c.play(ctx, r, l, &contestant{Manager: o, name: "orchestrator", nodes: o.Nodes})
	}))
}

func (c contest) playRemora(ctx context.Context, r *Run, l *lab.Lab) error {
	var f *fleet.Fleet
	restart, err := l.Service(ctx, "restart", func(ctx context.Context, args []string) error {
		return f.DB.ByAddr(args[0]).Restart(ctx)
	})
	if err != nil {
		return err
	}
	opts := c.options()
	opts.Hosts, opts.RoundTrip = c.roundTrip > 0, c.roundTrip
	opts.Commands = map[string]string{"restart": restart + " {server}"}
	s, err := r.start(ctx, l, opts)
	if err != nil {
		return err
	}
	f = s.f
	remora := applications.Remora{Fleet: f}
	return c.play(ctx, r, l, &contestant{Manager: remora, name: "Remora", remora: &remora, nodes: f.Nodes})
}

func (c contest) play(ctx context.Context, r *Run, l *lab.Lab, t *contestant) (err error) {
	proxies := xslices.Map(t.Proxies(), func(p *lab.Proxy) string { return p.ClientAddr })
	writers := 3 * len(proxies)
	if c.hasWebsites {
		writers = len(proxies) // they only measure the pause, and PHP needs the processors
		t.editors, err = startWebsites(ctx, l, proxies)
		if err != nil {
			return err
		}
	}
	t.load, err = l.Load(ctx, lab.LoadOptions{Writers: writers, Pace: pace, Hosts: t.nodes, Addrs: proxies})
	if err != nil {
		return err
	}
	for _, e := range c.events {
		if e.needsRemora && t.remora == nil {
			continue
		}
		for range min(r.N, cmp.Or(e.mostRounds, r.N)) {
			if err := t.measure(ctx, r, e); err != nil {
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

// measure plays one round of an event.
func (t *contestant) measure(ctx context.Context, r *Run, e event) error {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	if err := cmp.Or(t.CaughtUp(ctx), wait(ctx, rest)); err != nil {
		return err
	}
	name, began := t.name+", "+e.name, time.Now()
	took, err := e.play(ctx, t)
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		r.Count(name+": refusals", 1)
		r.Note("%s: %v", name, err)
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := t.load.AwaitWrites(ctx, time.Now()); err != nil {
		return err
	}
	seen := t.load.Window(began, time.Now())
	r.Progress("%s: %s", name, seen)
	r.AddTime(name+": time without writes", seen.Outage.Duration())
	r.Count(name+": client errors", len(seen.Failures))
	if took > 0 {
		r.AddTime(name+": command", took)
	}
	return t.addEdits(ctx, r, name, lab.Interval{From: began, To: seen.To})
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
	t.load.Stop()
	primary, err := t.Primary(ctx)
	if err != nil {
		return err
	}
	verdict, err := t.load.Verify(ctx, primary.DB())
	if err != nil {
		return err
	}
	lost := len(verdict.Lost)
	for _, site := range t.editors {
		site.Stop()
		edits, err := site.Lost(ctx, primary.DB())
		if err != nil {
			return err
		}
		lost += edits
	}
	r.Count(t.name+": acknowledged writes lost", lost)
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
