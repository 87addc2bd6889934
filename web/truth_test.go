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
	old := f.DB.Primary()
	lab.Must(t, old.Kill())
	saveAll("alone", "alone since")
	lab.Must(t, old.Start(ctx))
	saveAll("after-failover", "Healthy")
	for _, s := range f.Sidecars[1:] {
		lab.Must(t, s.Kill())
	}
	saveAll("no-leader", "No leader")
}
