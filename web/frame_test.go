package web_test

import (
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/failover/model"
)

func TestAdviceInANewOutageHasToLast(t *testing.T) {
	for advice, next := range map[string]func() *state{"Fail over to db1:3306…": outage, "Run START REPLICA": nobody} {
		m := serve(t, allHealthy())
		p := open(t, m, "/ui/", desktop)
		p.sees("can write")
		p.record()
		m.set(func(s *state) {
			*s = *next()
			s.fleet.Availability.Since = ago(-time.Minute) // it stays new on a busy machine
		})
		p.sees(advice)
		if first := eval[string](p, "banners.find((text) => text.includes('cannot write'))"); strings.Contains(first, advice) {
			t.Errorf("the advice has appeared at once:\n%s", first)
		}
	}
}

func TestBackClosesADialogAndKeepsThePage(t *testing.T) {
	p := open(t, serve(t, large(3)), "/ui/", desktop)
	p.click("shop-0001")
	p.click("Pause")
	p.until("document.querySelector('dialog[open]')")
	p.do(chromedp.KeyEvent("x")) // a browser lets a page cancel Back only after an input
	eval[bool](p, "history.back() ?? true")
	p.until("!document.querySelector('dialog')")
	if path := eval[string](p, "location.pathname"); path != "/ui/clusters/shop-0001" {
		t.Errorf("Back has left the page for %s", path)
	}
}

func TestBackAndReloadKeepThePlace(t *testing.T) {
	p := open(t, serve(t, large(200)), "/ui/", desktop)
	p.until("scrollTo(0, 4000), scrollY === 4000")
	p.click("shop-0110")
	p.sees("Where writes go")
	p.until("scrollY === 0")
	eval[bool](p, "history.back() ?? true")
	p.until("scrollY === 4000")
	p.do(chromedp.Reload())
	p.until("scrollY === 4000")
	p.sees("shop-0110")
}

func TestADoubleClickRunsAnActionOnce(t *testing.T) {
	m := serve(t, allHealthy())
	p := open(t, m, "/ui/clusters/catalog", laptop)
	p.click("Pause failover")
	p.until("document.querySelector('dialog .main:enabled')")
	at := eval[[]float64](p, "(r => [r.left + 3, r.top + 10])(document.querySelector('dialog .main').getBoundingClientRect())")
	p.do(chromedp.MouseClickXY(at[0], at[1]), chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
	p.within("dialog .outcome", "Paused catalog.")
	if done := m.requests(); strings.Count(done, "POST") != 1 {
		t.Errorf("the page sent %s", done)
	}
}

func TestARefusalAfterTheClickReplacesTheGoodNews(t *testing.T) {
	s := partly()
	s.failure = "a hook has stopped the switchover"
	p := open(t, serve(t, s), "/ui/clusters/orders", laptop)
	p.click("Switch over")
	p.click("Promote db3:3306 in orders")
	p.within("dialog .outcome", "Refused. Nothing was changed.", "A hook has stopped")
	p.sees("checks passed")
	if text := p.text(); strings.Contains(text, "is possible") {
		t.Errorf("the dialog shows both:\n%s", text)
	}
}

func TestWordsOfTheFleetAndOfOperations(t *testing.T) {
	s := allHealthy()
	s.fleet.Clusters[1].State, s.fleet.Clusters[1].Summary = model.StateNotReady, "NotReady"
	c := s.clusters["catalog"]
	c.Operations = model.Operations{{ID: "catalog-op1", Cluster: "catalog", State: model.OperationScheduled,
		Order: model.Order{Kind: model.ScheduledSwitchover}}}
	s.clusters["catalog"] = c
	p := open(t, serve(t, s), "/ui/", desktop)
	p.sees("A failover would not work")
	p.click("catalog")
	p.click("Cancel…")
	p.within("dialog", "Scheduled switchover", "It will not start.")
}
