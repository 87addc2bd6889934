package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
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
			name := fmt.Sprintf("%s-%d-%s.png", view.name, l.width, map[bool]string{false: "light", true: "dark"}[l.dark])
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
				shoot := chromedp.CaptureScreenshot()
				if l.width == 390 && view.act == nil {
					shoot = chromedp.FullScreenshot(100)
				}
				image, err := chromedp.Run(p.Context, shoot)
				if err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(dir, name), image, 0o600); err != nil {
					t.Fatal(err)
				}
			})
		}
	}
}
