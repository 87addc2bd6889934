// Command demo shows Remora's main job on real servers. Three sidecars keep a MariaDB or MySQL
// cluster writable through three proxies: during a switchover, after the primary is killed,
// and when it returns. The demo measures what the clients see, and writes demo-report.json. It
// fails only for a lost or repeated write, or an unexpected client error.
//
// In a terminal, it then keeps running for your own experiments until you press Ctrl-C.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

func main() {
	report := flag.String("report", "demo-report.json", "where the measurements are written")
	writers := flag.Int("writers", 9, "writing clients, spread over the proxies")
	standIn := flag.Bool("stand-in", false, "use the stand-in even if ProxySQL is installed")
	stay := flag.Bool("stay", term.IsTerminal(int(os.Stdin.Fd())) &&
		term.IsTerminal(int(os.Stdout.Fd())), "stay up at the end, until Ctrl-C")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	d := &demo{out: newOutput(os.Stdout), report: *report, writers: *writers, standIn: *standIn, stay: *stay}
	err := d.run(ctx)
	stop()
	switch {
	case errors.Is(err, context.Canceled):
		fmt.Fprintln(os.Stderr, "demo: interrupted; all started processes were stopped")
		os.Exit(130)
	case err != nil:
		fmt.Fprintf(os.Stderr, "demo: %v\n", err)
		os.Exit(1)
	}
}

type demo struct {
	out     *output
	report  string
	writers int
	standIn bool
	stay    bool

	fleet   *fleet.Fleet
	load    *lab.Load
	haproxy *lab.Load // writes through the HAProxys; nil without Consul
	steps   []step
}

func (d *demo) run(ctx context.Context) (err error) {
	if missing := lab.Missing(); len(missing) > 0 {
		return fmt.Errorf("the Debian packages %s are missing: type: scripts/deps demo", strings.Join(missing, ", "))
	}
	_, noConsul := lab.ConsulBinary(ctx, os.Stdout)
	if noConsul != nil {
		d.out.say("Without Consul and HAProxy: %v", noConsul)
	}
	d.out.say("Starting 3 %s servers, 3 proxies, 3 sidecars, Consul and 3 HAProxys …", lab.DefaultFlavor())
	l, err := lab.New(ctx, lab.Options{})
	if err != nil {
		return err
	}
	defer func() {
		d.out.endLive()
		err = errors.Join(err, l.Close())
	}()
	bounded, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	began := time.Now()
	d.fleet, err = fleet.Start(bounded, l, fleet.Options{
		Topology: servers(), StandIn: d.standIn, Policy: "anti_flap: 0s", IsStateless: true,
		// Browsers then need no token and show no warning about the certificate.
		Unencrypted: true,
		HAProxy:     noConsul == nil,
	})
	if err != nil {
		return interrupted(ctx, err)
	}
	flavor, err := flavor(bounded, d.fleet)
	if err != nil {
		return err
	}
	d.out.say("Started in %s: %s; proxies: %s.", time.Since(began).Round(time.Millisecond), flavor,
		describe(d.fleet.ProxyKind()))
	d.out.say("The demo declares its user %s in proxysql.stateless_users, so a switchover disconnects none of its sessions.",
		lab.AppUser.Name)
	d.out.fleet(d.fleet)

	d.load, err = l.Load(bounded,
		lab.LoadOptions{Addrs: d.fleet.ClientAddrs(), Writers: d.writers, Pace: pace})
	if err != nil {
		return interrupted(ctx, err)
	}
	if noConsul == nil {
		d.haproxy, err = l.Load(bounded,
			lab.LoadOptions{Addrs: d.fleet.HAProxyAddrs(), Writers: 3, Pace: pace, RejectsReadOnly: true})
		if err != nil {
			return interrupted(ctx, err)
		}
	}
	d.out.live(ctx, d.load)
	if err := d.play(bounded); err != nil {
		return interrupted(ctx, err)
	}
	d.out.endLive()
	ok := d.out.summary(d.steps, d.fleet.ProxyKind())
	if err := writeReport(d.report, d.fleet.ProxyKind(), flavor, d.steps, ok); err != nil {
		return err
	}
	d.out.say("Measurements: %s", d.report)
	if d.stay {
		d.out.commands(d.fleet)
		d.out.live(ctx, d.load)
		<-ctx.Done()
	}
	if !ok {
		return errors.New("a promise was broken; see the table above")
	}
	return nil
}

func servers() lab.Spec {
	return lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 16}}
}

// interrupted prefers the user's Ctrl-C to the errors that it causes.
func interrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// pace is the time between two writes of a client.
const pace = 20 * time.Millisecond

// play runs the three scenes.
func (d *demo) play(ctx context.Context) error {
	// Servers that have just started answer much more slowly than servers in production.
	warm := int(40 * time.Second / pace)
	err := lab.Eventually(ctx, "the servers are warm", 100*time.Millisecond, func() (bool, string) {
		acked := d.load.Snapshot().Acked
		return acked >= warm, fmt.Sprintf("%d of %d writes", acked, warm)
	})
	if err != nil {
		return err
	}
	d.out.scene("1. A planned switchover, sent to the second sidecar:  remora switchover %s", fleet.Cluster)
	r, err := d.fleet.Switchover(ctx, d.load, 1, "")
	if err != nil {
		return err
	}
	if err := d.add(ctx, r, promise{pause: 2 * time.Second, noErrors: true}); err != nil {
		return err
	}

	d.out.scene("2. kill -9 of the primary, %s", r.To.Name)
	r, err = d.fleet.ApplyFault(ctx, d.load, "kill", func(p *lab.Server) error { return p.Kill() }, nil)
	if err != nil {
		return err
	}
	if err := d.add(ctx, r, promise{pause: 2 * time.Second}); err != nil {
		return err
	}

	d.out.scene("3. %s comes back", r.From.Name)
	back := fleet.Planned("return", r.From, r.To)
	took, err := d.fleet.ReturnServer(ctx, r.From)
	if err != nil {
		return err
	}
	if back, err = back.OtherClients(ctx, d.load); err != nil {
		return err
	}
	d.out.say("%s gets reads %s after its start. %s remains the primary.", r.From.Name, took.Round(time.Millisecond),
		r.To.Name)
	if r.From.Flavor() == lab.MySQL {
		d.out.say(
			"After a crash, MySQL keeps unacknowledged transactions that no replica received. " +
				"If the server had any, Remora did not rejoin it, and the demo rebuilt it.")
	}
	return d.add(ctx, back, promise{pause: 2 * time.Second, noErrors: true})
}

// add checks a scene: all writes acknowledged so far must be on the primary.
func (d *demo) add(ctx context.Context, r fleet.Result, p promise) error {
	primary, err := d.fleet.Primary(ctx)
	if err != nil {
		return err
	}
	v, err := d.load.Verify(ctx, primary.DB())
	if err != nil {
		return err
	}
	d.judge(newStep("proxysql", r, v, p))
	if d.haproxy == nil {
		return nil
	}
	if r, err = r.OtherClients(ctx, d.haproxy); err != nil {
		return fmt.Errorf("through HAProxy: %w", err)
	}
	if v, err = d.haproxy.Verify(ctx, primary.DB()); err != nil {
		return err
	}
	// HAProxy does not hold statements, so each open connection gets an error in a switchover.
	p.noErrors, p.pause = false, p.pause+time.Second
	d.judge(newStep("haproxy", r, v, p))
	return nil
}

func (d *demo) judge(s step) {
	d.steps = append(d.steps, s)
	d.out.step(s)
}
