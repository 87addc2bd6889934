package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
)

func TestTheFirstLineAnswersWhetherClientsCanWrite(t *testing.T) {
	p := open(t, serve(t, partly()), "/ui/", desktop)
	p.sees("Some clients of orders cannot write", "You: Restart ProxySQL on node3.",
		"ssh node3 systemctl restart proxysql")
	p.click("Open orders")
	p.sees("Where writes go", "last known: writes to db1:3306")
	if title := eval[string](p, "document.title"); title != "Some clients of orders cannot write – Remora" {
		t.Errorf("the title is %q", title)
	}
}

// Each finding of the catalogue is displayed with its code, its meaning and its action.
func TestEveryFindingIsDisplayed(t *testing.T) {
	m := serve(t, withFinding(diagnosis.Catalogue()[0]))
	p := open(t, m, "/ui/clusters/orders", desktop)
	for _, problem := range diagnosis.Catalogue() {
		m.set(func(s *state) { *s = *withFinding(problem) })
		p.until(fmt.Sprintf("document.querySelector('.findings .code')?.innerText === %q", "Code "+problem.Code))
		meaning := strings.ReplaceAll(strings.TrimSuffix(problem.Subject().Meaning, "."), "`", "") // commands look different
		if text := p.text(); !strings.Contains(text, meaning[1:]) {
			t.Errorf("%s: the page does not show %q:\n%s", problem.Code, problem.Subject().Meaning, text)
		}
	}
}

func TestASwitchoverShowsTheDryRunFirst(t *testing.T) {
	m := serve(t, partly())
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.click("Switch over")
	p.sees(
		"Dry run: this switchover is possible",
		"Not possible: db4:3306 is lagging too much. Wait until the server has caught up.",
		"remora switchover orders --to db3:3306",
	)
	p.click("db1:3306")
	p.sees("Promote db1:3306 in orders")
	p.until("!document.querySelector('dialog .main').disabled") // the dry run has answered
	if done := m.requests(); done != "" {
		t.Fatalf("the dry run has changed something: %s", done)
	}
	p.click("Promote db1:3306 in orders")
	p.sees("Writes stopped for at most 900 ms.")
	if done := m.requests(); !strings.HasPrefix(done, "POST /v1/clusters/orders/switchover") ||
		!strings.Contains(done, `"to":"db1:3306"`) {
		t.Errorf("the page sent %s", done)
	}
}

func TestASwitchoverWaitsForALaggingTarget(t *testing.T) {
	state := partly()
	state.lags = true
	m := serve(t, state)
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.click("Switch over")
	p.click("Slow down the writes until then: it takes about 20 s")
	p.sees("remora switchover orders --to db3:3306 --throttle")
	p.click("Promote db3:3306 in orders")
	p.sees("Writes are slowed down while db3:3306 has 400 transactions left")
	p.until("!document.querySelector('dialog input:enabled')")
	p.click("Stop waiting")
	p.within("dialog .outcome", "No switchover has started.")
}

func TestDraggingMovesAReplicaAndNeverChangesThePrimary(t *testing.T) {
	m := serve(t, partly())
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.sees("drag a replica")
	for _, target := range []string{"db2:3306", "db1:3306"} { // the primary, and a replica
		eval[bool](p, `(() => {
			const data = new DataTransfer();
			const box = (name) => document.querySelector('[data-server="' + name + '"]');
			const how = {dataTransfer: data, bubbles: true, cancelable: true};
			const send = (to, type) => to.dispatchEvent(new DragEvent(type, how));
			const target = box('`+target+`');
			send(box('db3:3306'), 'dragstart'); send(target, 'dragover'); return send(target, 'drop') || true;
		})()`)
		p.sees("Dry run: this is possible", "remora replica relocate db3:3306 --below "+target)
		p.do(chromedp.KeyEvent(kb.Escape))
		p.until("!document.querySelector('dialog')")
	}
	if done := m.requests(); done != "" {
		t.Fatalf("the dry run has changed something: %s", done)
	}
	eval[bool](p, `document.querySelector('[data-server="db3:3306"] .server').focus() ?? true`)
	p.do(chromedp.KeyEvent(kb.Enter))
	p.sees("Seen by")
	p.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter)) // Move…
	p.sees("Dry run: this is possible")
	p.confirm("db3:3306 replicates from db1:3306")
	if done := m.requests(); !strings.HasPrefix(done, "POST /v1/clusters/orders/operations/move") ||
		!strings.Contains(done, `"source":"db1:3306"`) {
		t.Errorf("the page sent %s", done)
	}
}

// Everything that the mouse can do is possible with the keyboard.
func TestTheKeyboardOpensAndClosesTheSwitchover(t *testing.T) {
	p := open(t, serve(t, partly()), "/ui/clusters/orders", desktop)
	p.sees("Where writes go")
	eval[bool](p, `document.querySelector('[data-server="db3:3306"] .server').focus() ?? true`)
	p.do(chromedp.KeyEvent(kb.Enter))
	p.sees("Seen by", "Promote…")
	p.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter)) // Promote…
	p.sees("Promote db3:3306 in orders")
	p.do(chromedp.KeyEvent(kb.Escape))
	p.until("!document.querySelector('dialog')")
}

func TestPauseAllShowsWhatChanges(t *testing.T) {
	m := serve(t, allHealthy())
	p := open(t, m, "/ui/", desktop)
	p.click("Pause all")
	p.sees("Automatic failovers, rejoins and repairs of all clusters", "remora pause --all --for 1h --reason maintenance")
	p.confirm("Paused all clusters")
	if done := m.requests(); !strings.HasPrefix(done, `POST /v1/pause {"by":"web UI","for":"1h"`) {
		t.Errorf("the page sent %s", done)
	}
}

func TestWithoutAConnectionNothingLooksGood(t *testing.T) {
	m := serve(t, allHealthy())
	p := open(t, m, "/ui/", desktop)
	p.sees("Clients can write in all 5 clusters")
	m.CloseClientConnections()
	m.Listener.Close()
	p.sees("It is unknown whether clients can write", "Last answer", "Data below", "Not live")
	const green = `[...document.querySelectorAll('main .st')].some(
		e => getComputedStyle(e, '::before').backgroundColor === 'rgb(27, 119, 66)')`
	if eval[bool](p, green) {
		t.Error("an old value is green")
	}
}

func TestLogin(t *testing.T) {
	m := serve(t, allHealthy())
	m.needed = true
	p := open(t, m, "/ui/history", desktop)
	p.sees("to see whether clients can write")
	p.do(chromedp.SendKeys(chromedp.CSS("#token"), "remora_bad"+kb.Enter))
	p.sees("the token is invalid or expired")
	eval[bool](p, "document.querySelector('#token').select() ?? true")
	p.do(chromedp.SendKeys(chromedp.CSS("#token"), "remora_good"+kb.Enter))
	p.sees("Failovers and switchovers", "Log out")
}

// Names from outside are displayed as text, and no page becomes wider than the window.
func TestHostileNames(t *testing.T) {
	for _, width := range []int64{360, 1440} {
		script, long := "%3Cscript%3Ealert(1)%3C%2Fscript%3E", strings.Repeat("long", 75)
		for _, path := range []string{"/ui/", "/ui/clusters/" + script, "/ui/clusters/" + long} {
			p := open(t, serve(t, hostile()), path, look{width, 800, false})
			p.sees("Paused by")
			if eval[bool](p, "document.querySelector('main img, main script') !== null") {
				t.Errorf("%s: a name became an element", path)
			}
			if wide := eval[int](p, "document.documentElement.scrollWidth"); wide > int(width) {
				t.Errorf("%s: the page has %d pixels in a window of %d", path, wide, width)
			}
		}
	}
}
