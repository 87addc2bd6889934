package fleet_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// TestTheLeaderDiesWithItsAgentAndThePrimary has three Consul servers, and each sidecar knows only
// the one of its host. Clients write through an HAProxy that consul-template reloads, with the
// files of the example.
func TestTheLeaderDiesWithItsAgentAndThePrimary(t *testing.T) {
	t.Parallel()
	lab.ConsulForTest(t)
	rounds := 1
	if suite.IsLong() {
		rounds = repetitions(t, 5)
	}
	ctx, f, _ := start(t, fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 4}},
		Policy: "anti_flap: 0s", ConsulOnEachNode: true}, lab.LoadOptions{Writers: 1, Pace: 100 * time.Millisecond})
	// The host of the application has its own agent.
	own, err := f.Lab.Consul(ctx, lab.ConsulOptions{Name: "consul-app", Binary: lab.ConsulForTest(t), Join: f.Consuls,
		DNS: true})
	must(t, err)
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: []string{startStockHAProxy(t, ctx, f, own)}, Writers: 3,
		Pace: 20 * time.Millisecond, RejectsReadOnly: true})
	must(t, err)

	var writes, names figures
	for range rounds {
		awaitDNS(t, ctx, f, own)
		leader, err := f.Leader(ctx)
		must(t, err)
		agent := f.Consuls[slices.Index(f.Sidecars, leader)]
		var watching sync.WaitGroup
		var changes []dnsAnswer
		watched, stop := context.WithCancel(ctx)
		watching.Go(func() { changes = watchPrimaries(watched, own) })
		r, err := f.ApplyFault(ctx, load, "kill with the leader and its agent", func(p *lab.Server) error {
			var killing sync.WaitGroup
			for _, kill := range []func() error{leader.Kill, agent.Kill} {
				killing.Go(func() { _ = kill() })
			}
			defer killing.Wait()
			return p.Kill()
		}, func() error { return leader.Start(ctx) })
		if err == nil {
			awaitDNS(t, ctx, f, own)
		}
		stop()
		watching.Wait()
		must(t, err)
		right := slices.IndexFunc(changes, func(a dnsAnswer) bool { return a.primaries == r.To.Addr })
		isOther := func(a dnsAnswer) bool { return !slices.Contains([]string{r.From.Addr, "", r.To.Addr}, a.primaries) }
		if right < 0 || right != len(changes)-1 || slices.ContainsFunc(changes, isOther) {
			t.Fatalf("from %s to %s, DNS returned %v", r.From.Addr, r.To.Addr, changes)
		}
		writes, names = append(writes, r.WritableAfter), append(names, changes[right].at.Sub(r.FaultStart))
		must(t, agent.Start(ctx))
		_, err = f.ReturnServer(ctx, r.From)
		must(t, err)
		if rounds > 1 {
			awaitUptime(t, ctx, f)
		}
	}
	fmt.Printf("MEASURED leader, agent and primary killed: writes through HAProxy after %s; DNS right after %s\n", writes, names)
	nothingLost(t, ctx, f, load)

	primary := awaitDNS(t, ctx, f, own)
	for _, s := range f.Sidecars {
		must(t, s.Kill())
	}
	must(t, f.Consuls[0].Kill())
	eventually(t, ctx, "the last route without Remora", func() (bool, string) {
		got, err := own.Resolve(ctx, "primary.mysql-main.service.consul")
		return slices.Equal(got, []string{primary}), fmt.Sprint(got, err)
	})
}

// awaitDNS waits until DNS returns the primary, which it returns, and the readers of the document.
func awaitDNS(t *testing.T, ctx context.Context, f *fleet.Fleet, agent *lab.Consul) string {
	t.Helper()
	primary, err := f.Primary(ctx)
	must(t, err)
	eventually(t, ctx, "DNS to return the route", func() (bool, string) {
		var want []string
		for _, s := range f.DB.Servers {
			if s != primary && s.Running() {
				want = append(want, s.Addr)
			}
		}
		slices.Sort(want)
		primaries, err1 := agent.Resolve(ctx, "primary.mysql-main.service.consul")
		readers, err2 := agent.Resolve(ctx, "replica.mysql-main.service.consul")
		return slices.Equal(primaries, []string{primary.Addr}) && slices.Equal(readers, want),
			fmt.Sprint(primaries, readers, err1, err2)
	})
	return primary.Addr
}

// dnsAnswer is an answer that differs from the one before.
type dnsAnswer struct {
	at        time.Time
	primaries string
}

// watchPrimaries asks for the primary until ctx ends, and then once more. It ignores errors.
func watchPrimaries(ctx context.Context, agent *lab.Consul) (changes []dnsAnswer) {
	for isLast := false; !isLast; hold(ctx, 20*time.Millisecond) {
		isLast = ctx.Err() != nil
		list, err := agent.Resolve(context.WithoutCancel(ctx), "primary.mysql-main.service.consul")
		if got := strings.Join(list, " "); err == nil && (changes == nil || changes[len(changes)-1].primaries != got) {
			changes = append(changes, dnsAnswer{time.Now(), got})
		}
	}
	return changes
}

// startStockHAProxy starts consul-template with the example, and HAProxy. It returns the address
// for writes.
func startStockHAProxy(t *testing.T, ctx context.Context, f *fleet.Fleet, agent *lab.Consul) string {
	t.Helper()
	program, err := exec.CommandContext(ctx, "../../scripts/consul-template").Output()
	if err != nil {
		suite.Missing(t, "consul-template: "+err.Error())
	}
	if _, err := exec.LookPath("socat"); err != nil {
		suite.Missing(t, "the Debian package socat")
	}
	var ports [3]int
	for i := range ports {
		ports[i], err = f.Lab.Port()
		must(t, err)
	}
	dir := f.Lab.Dir()
	file, config := filepath.Join(dir, "stock.cfg"), filepath.Join(dir, "consul-template.hcl")
	source, err := filepath.Abs("../..")
	must(t, err)
	example, err := os.ReadFile("../../examples/haproxy/consul-template.hcl")
	must(t, err)
	must(t, os.WriteFile(config, []byte(strings.NewReplacer("127.0.0.1:8500", agent.Addr,
		"/usr/share/remora/templates", source+"/templates", "/usr/share/remora/tools", source+"/packaging/tools",
		"/etc/haproxy/haproxy.cfg", file, "/run/haproxy-master.sock", dir+"/stock/master.sock",
	).Replace(string(example))), 0o600))
	_, err = f.Lab.Process(ctx, lab.ProcessOptions{Name: "consul-template", Path: strings.TrimSpace(string(program)),
		Args: []string{"-config", config}, Env: []string{
			"PATH=" + os.Getenv("PATH") + ":/usr/sbin", "REMORA_HAPROXY_HARD_STOP_AFTER=5s",
			fmt.Sprintf("REMORA_HAPROXY_PORTS=main=%d/%d", ports[0], ports[1]),
			fmt.Sprintf("REMORA_HAPROXY_STATS=127.0.0.1:%d", ports[2]), "REMORA_HAPROXY_SOCKET=" + dir + "/stock.sock",
		}})
	must(t, err)
	eventually(t, ctx, "a file with the writer", func() (bool, string) {
		text, _ := os.ReadFile(file)
		return strings.Contains(string(text), " writer "+f.DB.Primary().Addr), string(text)
	})
	_, err = f.Lab.HAProxy(ctx, lab.HAProxyOptions{Name: "stock", File: file})
	must(t, err)
	return fmt.Sprintf("127.0.0.1:%d", ports[0])
}
