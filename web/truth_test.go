package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

func TestAServerIsDrainedOnlyWhenTheAPISaysSo(t *testing.T) {
	s, c := allHealthy(), healthy("orders", "db")
	c.Downtimes, c.Servers[2].IsDraining = []model.Downtime{{Server: "db3:3306", Operation: "orders-op1"}}, true
	s.add(c, "Maintenance", nil)
	m := serve(t, s)
	p := open(t, m, "/ui/clusters/orders/", desktop)
	p.sees("Draining", "is draining")
	if strings.Contains(p.text(), "rained") {
		t.Errorf("the drain still waits: %s", p.text())
	}
	m.set(func(s *state) { s.clusters["orders"].Servers[2].IsDraining = false })
	p.sees("Drained", "is drained")
}

func TestTheFirstPageShowsTheReadinessAndTheLastLoss(t *testing.T) {
	s, c := allHealthy(), healthy("orders", "db")
	c.Readiness, c.AloneSince = notReady("the primary is alone"), ago(time.Minute)
	s.add(c, "Degraded", &api.LastRecovery{ID: "orders-16", Kind: model.KindFailover, At: ago(time.Hour),
		Lost: "5 transactions", HasLoss: true})
	s.fleet.Clusters[0].Availability.HasNoReader = true
	open(t, serve(t, s), "/ui/clusters/", desktop).sees("Not ready", "alone since", "Lost: 5 transactions", "no reads", "5 of 6")
}

func TestAProxyIsBehindOnlyWhenTheAPISaysSo(t *testing.T) {
	s := allHealthy()
	s.clusters["catalog"].Proxies[0].Epoch--
	s.fleet.Nodes[0].ProxyState = api.ProxyApplying
	m := serve(t, s)
	p := open(t, m, "/ui/", desktop)
	p.within(".nodes", "Updating")
	p.click("catalog")
	p.within(".proxies", "Updating")
	m.set(func(s *state) {
		c := s.clusters["catalog"]
		c.Findings = []model.Finding{{Code: "ProxyBehind", Node: "node1", Priority: 2}}
		s.clusters["catalog"] = c
	})
	p.within(".proxies", "Behind")
}

// record makes the page note each text of its banner in `banners`.
func (p *tab) record() {
	eval[bool](p, `(window.banners = [], new MutationObserver(() => banners.push(document.querySelector('.answer').innerText))
		.observe(document.body, {subtree: true, childList: true, characterData: true}), true)`)
}

func TestAPageDoesNotReturnToAnEarlierAnswer(t *testing.T) {
	s := nobody()
	s.fleet.Availability = allHealthy().fleet.Availability
	m := serve(t, s)
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.sees("cannot write")
	p.click("Clusters")
	p.sees("can write in all")
	m.set(func(s *state) { s.clusters["orders"] = healthy("orders", "db") })
	p.record()
	p.click("orders")
	p.sees("Clients of orders can write")
	if all := eval[string](p, "banners.join()"); strings.Contains(all, "cannot write") {
		t.Errorf("the banner has shown:\n%s", all)
	}
}

func TestWithoutALeaderThePagesAgree(t *testing.T) {
	s := partly()
	c := s.clusters["orders"]
	c.Availability, c.Proxies = model.Availability{Possible: model.WritesUnknown, HasNoLeader: true}, nil
	s.clusters["orders"], s.fleet.Availability = c, c.Availability
	s.fleet.Clusters = []api.ClusterRow{{Name: "orders", Availability: api.ShortAvailability{Possible: model.WritesUnknown}}}
	m := serve(t, s)
	p := open(t, m, "/ui/", desktop)
	p.within(".tiles", "Not known")
	p.within(".clusters .ready", "No leader")
	p.click("orders")
	p.within(".proxies", "Only a leader")
	p.within(".tiles", "No leader")
	p.until("!document.querySelector('[draggable]')")
	open(t, m, "/ui/recoveries/orders-16", desktop).sees("Promote db2:3306")
}

func TestTheAuditLogCanBePagedToItsEnd(t *testing.T) {
	s := allHealthy()
	s.events = nil
	for n := range 350 {
		s.events = append(s.events, event{ID: uint64(n + 1), At: ago(time.Hour), Kind: "operation_changed", By: "ann",
			Title: "Started the drain", Details: map[string]string{"reason": fmt.Sprintf("ticket <%d>", n), "result": "succeeded"}})
	}
	p := open(t, serve(t, s), "/ui/audit", desktop)
	p.sees("Reason: ticket <349>", "Result: succeeded")
	for _, oldest := range []string{"<150>", "<50>", "<0>"} {
		p.click("Show ")
		p.sees(oldest)
	}
	p.sees("Remora has no older entries")
}

func TestALongFilterSurvivesAReload(t *testing.T) {
	p := open(t, serve(t, allHealthy()), "/ui/", desktop)
	p.sees("catalog")
	eval[bool](p, `(() => {
		const input = document.querySelector('input[type=search]');
		input.value = 'x'.repeat(5000);
		return input.dispatchEvent(new Event('input'));
	})()`)
	p.until("location.search.length > 100 && location.search.length < 1000")
	p.do(chromedp.Navigate(eval[string](p, "location.href")))
	p.sees("No cluster matches")
}

// TestScreenshotsOfTwoServers writes each page in four states into the directory REMORA_SCREENS.
func TestScreenshotsOfTwoServers(t *testing.T) {
	dir := os.Getenv("REMORA_SCREENS")
	if dir == "" {
		t.Skip("REMORA_SCREENS names no directory")
	}
	ctx := t.Context()
	f, err := fleet.Start(ctx, lab.ForTest(t, lab.Options{}), fleet.Options{Unencrypted: true,
		Policy:   "semi_sync: {blocked: degrade}",
		Topology: lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true, Resumes: true}}})
	lab.Must(t, err)
	node := "http://" + f.APIs[0] + "/ui/"
	saveAll := func(state, sign string) {
		visit(t, node, desktop).sees(sign)
		for name, page := range map[string]string{"fleet": "", "cluster": "clusters/main", "history": "history",
			"recovery": "recoveries/main-1", "audit": "audit", "stores": "stores", "doctor": "doctor"} {
			for _, width := range []int64{390, 1280} {
				t.Run(state, func(t *testing.T) {
					p := visit(t, node+page, look{width, 844, false})
					p.until("!/Loading|Connecting|Checking/.test(document.body.innerText) && document.querySelector('h2')")
					p.save(filepath.Join(dir, fmt.Sprintf("%s-%s-%d.png", state, name, width)), true)
				})
			}
		}
	}
	saveAll("healthy", "Nothing to do now")
	for n, state := range []string{"alone", "after-failover"} {
		server := f.DB.Servers[1-n] // the replica, then the primary
		lab.Must(t, server.Kill())
		saveAll(state, "alone since")
		lab.Must(t, server.Start(ctx))
		visit(t, node, desktop).sees("Nothing to do now")
	}
	for _, s := range f.Sidecars[1:] {
		lab.Must(t, s.Kill())
	}
	saveAll("no-leader", "No leader")
}
