package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// views are the main views, with the states that they show.
var views = []struct {
	name, path string
	state      func() *state
	sees       string
	act        func(*tab)
}{
	{"fleet-partly", "/ui/", partly, "orders", nil},
	{"fleet-healthy", "/ui/", allHealthy, "catalog", nil},
	{"fleet-nobody", "/ui/", nobody, "orders", nil},
	{"cluster-partly", "/ui/clusters/orders", partly, "Where writes go", nil},
	{"cluster-acting", "/ui/clusters/orders", acting, "Where writes go", nil},
	{"cluster-healthy", "/ui/clusters/catalog", allHealthy, "About 0.3 s", nil},
	{"cluster-nobody", "/ui/clusters/orders", nobody, "Where writes go", nil},
	{"cluster-outage", "/ui/clusters/orders", outage, "Can lose data", nil},
	{"cluster-restarting", "/ui/clusters/orders", restarting, "In maintenance", func(p *tab) {
		p.sees("1 of 3 done")
		p.until("!document.querySelector('.bad, .tone-bad, .is-bad') && !/Forget|epoch/.test(document.body.innerText)")
	}},
	{"fleet-large", "/ui/", func() *state { return large(200) }, "shop-0001", nil},
	{"cluster-paused", "/ui/clusters/analytics", allHealthy, "Where writes go", nil},
	{"server", "/ui/clusters/orders", partly, "db3:3306", func(p *tab) { p.click("db3:3306"); p.sees("Seen by") }},
	{
		"switchover",
		"/ui/clusters/orders",
		partly,
		"Where writes go",
		func(p *tab) { p.click("Switch over"); p.sees("checks passed") },
	},
	{
		"pause",
		"/ui/clusters/catalog",
		allHealthy,
		"Where writes go",
		func(p *tab) { p.click("Pause failover"); p.sees("What changes") },
	},
	{"move", "/ui/clusters/orders", partly, "db3:3306", func(p *tab) { p.click("db3:3306"); p.click("Move"); p.sees("Dry") }},
	{"drain", "/ui/clusters/orders", partly, "db3:3306", func(p *tab) { p.onServer("db3:3306", "Drain"); p.sees("Dry") }},
	{"recovery", "/ui/recoveries/orders-16", partly, "Promote db2:3306", nil},
	{"recovery-running", "/ui/recoveries/orders-17", acting, "Promote db3:3306", nil},
	{"history", "/ui/history", partly, "Failover to db2:3306", nil},
	{"audit", "/ui/audit", partly, "ben (token ops)", nil},
	{"stores", "/ui/stores", partly, "haproxy.cfg", nil},
	{"doctor", "/ui/doctor", partly, "sync_binlog", nil},
	{"login", "/ui/login", allHealthy, "Token", nil},
	{"hostile-fleet", "/ui/", hostile, "right-to-left", nil},
	{"hostile-cluster", "/ui/clusters/%3Cscript%3Ealert(1)%3C%2Fscript%3E", hostile, "Where writes go", nil},
}

var looks = []look{
	{390, 844, false}, {390, 844, true}, {1440, 900, false}, {1440, 900, true}, {2560, 1440, false}, {2560, 1440, true},
}

// TestScreenshots writes an image of each main view into the directory REMORA_SCREENS.
func TestScreenshots(t *testing.T) {
	dir := os.Getenv("REMORA_SCREENS")
	if dir == "" {
		t.Skip("REMORA_SCREENS names no directory")
	}
	for _, view := range views {
		for _, l := range looks {
			scheme := "light"
			if l.dark {
				scheme = "dark"
			}
			name := fmt.Sprintf("%s-%d-%s.png", view.name, l.width, scheme)
			if only := os.Getenv("REMORA_VIEW"); only != "" {
				if match, err := filepath.Match(only, name); err != nil || !match {
					continue
				}
			}
			t.Run(name, func(t *testing.T) {
				p := open(t, serve(t, view.state()), view.path, l)
				p.sees(view.sees)
				if view.act != nil {
					view.act(p)
				}
				p.save(filepath.Join(dir, name), l.width == 390 && view.act == nil)
			})
		}
	}
}

// save writes an image of the window, or of the whole page.
func (p *tab) save(file string, whole bool) {
	p.t.Helper()
	shoot := chromedp.CaptureScreenshot()
	if whole {
		shoot = chromedp.FullScreenshot(100)
	}
	image, err := chromedp.Run(p.Context, shoot)
	lab.Must(p.t, err)
	lab.Must(p.t, os.WriteFile(file, image, 0o600))
}

// shoot writes images of the page at two widths, if REMORA_SCREENS names a directory.
func (p *tab) shoot(name string) {
	p.t.Helper()
	dir := os.Getenv("REMORA_SCREENS")
	if dir == "" {
		return
	}
	for _, l := range []look{phone, laptop} {
		p.do(chromedp.EmulateViewport(l.width, l.height))
		p.until("document.querySelector('.live').innerText === 'Live'")
		p.save(filepath.Join(dir, fmt.Sprintf("%s-%d.png", name, l.width)), !eval[bool](p, "!!document.querySelector('dialog')"))
	}
}

// TestScreenshotsOfIncidents writes images of a real fleet, with the real messages, into the
// directory REMORA_SCREENS.
func TestScreenshotsOfIncidents(t *testing.T) {
	dir := os.Getenv("REMORA_SCREENS")
	if dir == "" {
		t.Skip("REMORA_SCREENS names no directory")
	}
	ctx, cluster := t.Context(), "/ui/clusters/"+fleet.Cluster
	start := func(t *testing.T, observe bool) (*fleet.Fleet, *lab.Server, string) {
		f, err := fleet.Start(ctx, lab.ForTest(t, lab.Options{}), fleet.Options{Unencrypted: true, Observe: observe})
		lab.Must(t, err)
		return f, f.DB.Primary(), "http://" + f.APIs[0]
	}
	dark := look{1440, 900, true}
	t.Run("loss", func(t *testing.T) {
		f, old, node := start(t, false)
		lab.Must(t, f.Converged(ctx))
		healthy := visit(t, node+cluster, desktop)
		healthy.sees("Ready")
		healthy.save(filepath.Join(dir, "cluster-healthy.png"), true)
		healthy.click("Switch over")
		healthy.sees("checks passed")
		healthy.save(filepath.Join(dir, "switchover-dialog.png"), false)
		for _, s := range f.DB.Servers[1:] {
			lab.Must(t, s.StopReceiver(ctx))
		}
		lab.Must(t, old.Exec(ctx, "INSERT INTO lab.writes VALUES (900, 1)"))
		lab.Must(t, old.Kill())
		p := visit(t, node+cluster, dark)
		p.sees("Failover to ", "Clients of main can write")
		lab.Must(t, old.Start(ctx))
		p = visit(t, node+cluster, dark)
		p.sees("saved", "Failover to ")
		p.save(filepath.Join(dir, "cluster-after-loss.png"), true)
		p = visit(t, node+"/ui/", desktop)
		p.sees("lost", "became the leader")
		p.save(filepath.Join(dir, "fleet-after-loss.png"), true)
		p = visit(t, node+cluster, desktop)
		p.click("Failover to ")
		p.sees("Writes stopped for")
		p.save(filepath.Join(dir, "recovery-with-loss.png"), true)
		p = visit(t, node+"/ui/", desktop)
		p.sees("main")
		for _, s := range f.Sidecars[1:] {
			lab.Must(t, s.Kill())
		}
		p.sees("No leader")
		p.save(filepath.Join(dir, "no-leader.png"), true)
	})
	t.Run("ten recoveries", func(t *testing.T) {
		s := startSite(t, fleet.Options{HAProxy: true, Policy: "anti_flap: 0s",
			Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 4}}})
		for n := range 10 {
			primary, replica, _ := s.servers(t)
			if n != 3 && n != 7 {
				s.switchOver(t, replica)
				continue
			}
			lab.Must(t, primary.Kill())
			lab.Must(t, lab.Eventually(ctx, "a failover", 100*time.Millisecond, func() (bool, string) {
				now, err := s.Primary(ctx)
				return err == nil && now != primary, fmt.Sprint(err)
			}))
			_, err := s.ReturnServer(ctx, primary)
			lab.Must(t, err)
		}
		p := s.logIn(t, 0, "operate", cluster, laptop)
		p.sees("would be promoted", "2 replicas acknowledge", "Nothing to do now", "Switchover to", "Replica lag")
		p.save(filepath.Join(dir, "web-ui.png"), false) // for docs/images
		p.shoot("cluster")
		p.click("Switch over")
		p.sees("checks passed")
		p.shoot("switchover")
		p.click("Cancel")
		for _, page := range [][2]string{{"Failover to", "Writes stopped for"}, {"History", "Failovers and switchovers"},
			{"Audit log", "Started a switchover"}, {"Stores", "haproxy1.cfg"}, {"Doctor", "different check"},
			{"Clusters", "Completed the"}} {
			p.click(page[0])
			p.sees(page[1])
			p.shoot(page[0])
		}
	})
	t.Run("observe mode", func(t *testing.T) {
		_, primary, node := start(t, true)
		p := visit(t, node+cluster, desktop)
		p.sees("Where writes go", "can write")
		lab.Must(t, primary.Kill())
		p.sees("cannot write")
		p.save(filepath.Join(dir, "observe-mode.png"), true)
	})
}
