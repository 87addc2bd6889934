package web_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

var laptop = look{1280, 800, false}

// One real fleet with TLS, Consul and clients that write. Each part continues with that fleet.
func TestADayOnCall(t *testing.T) {
	s := startSite(t, fleet.Options{HAProxy: true, Policy: "anti_flap: 0s"})
	load, err := s.Load(t.Context(), lab.LoadOptions{Writers: 1, Pace: 50 * time.Millisecond})
	lab.Must(t, err)
	run := func(name string, part func(*testing.T)) {
		if !t.Run(name, part) {
			t.FailNow()
		}
	}
	run("daily commands", s.dailyCommands)
	run("a plan that changes", s.changedPlan)
	load.Stop()
	run("one banner", s.oneBanner)
	run("a frozen sidecar", s.frozenSidecar)
	run("a frozen leader", s.frozenLeader)
}

func (s *site) dailyCommands(t *testing.T) {
	primary, replica, other := s.servers(t)
	p := s.logIn(t, s.follower(t), "operate", clusterPage, laptop)
	p.onServer(replica.Addr, "Stop replication")
	p.confirm("Stopped replication on " + replica.Addr)
	if status, err := replica.Replica(t.Context()); err != nil || status.IO == "Yes" {
		t.Fatalf("the replica was not stopped: %+v, %v", status, err)
	}
	p.onServer(replica.Addr, "Start replication")
	p.confirm("Started replication on " + replica.Addr)

	lab.Must(t, replica.StopReplication(t.Context()))
	p.click("Start replication on " + replica.Addr) // the advice of the finding
	p.confirm("Started replication on " + replica.Addr)
	lab.Must(t, replica.Replicating(t.Context()))

	for _, source := range []*lab.Server{other, primary} {
		p.onServer(replica.Addr, "Move")
		p.click(source.Addr)
		p.confirm(replica.Addr + " replicates from " + source.Addr)
	}

	p.onServer(replica.Addr, "Drain")
	p.fill("dialog .field input", "new `disks`")
	p.confirm(replica.Addr + " is drained")
	p.within(".findings", "is drained", "Reason: new `disks`")
	p.shoot("drained")
	p.click("Undrain")
	p.confirm(replica.Addr + " is in service again")

	p.click("Audit log")
	for _, title := range []string{"Stopped replication on ", "Started replication on ", "Moved ", "Started the drain of "} {
		p.fill("input[type=search]", title+replica.Addr)
		p.within("table.audit", title+replica.Addr)
	}
	p.click("Stores")
	p.sees("Has the current route", "haproxy1.cfg", "haproxy3.cfg", "Current route: epoch")
	p.click("Write the route again")
	p.confirm("Wrote the route of main")
}

func (s *site) changedPlan(t *testing.T) {
	primary, chosen, other := s.servers(t)
	p := s.logIn(t, s.follower(t), "operate", clusterPage, laptop)
	p.onServer(chosen.Addr, "Promote")
	p.within("dialog", "Now: "+primary.Addr, "this switchover is possible")

	// The open dialog follows another person's switchover.
	s.switchOver(t, other)
	p.within("dialog", "The plan has changed.", "Now: "+other.Addr, "writes continue on "+other.Addr)

	// The plan changes after the click, while the request is on its way.
	const buttons = "JSON.stringify([...document.querySelectorAll('dialog .end button')].map(b => b.getBoundingClientRect()))"
	p.until("!document.querySelector('dialog .main').disabled")
	before, release := eval[string](p, buttons), p.holdRequests()
	p.until("document.querySelector('dialog .main').click(), held > 0")
	p.within("dialog .outcome", "Running…")
	p.until("!document.querySelector('dialog input:enabled')")
	if during := eval[string](p, buttons); during != before {
		t.Errorf("the buttons have moved from %s to %s", before, during)
	}
	s.switchOver(t, primary)
	p.within("dialog", "Now: "+other.Addr, "Promote "+chosen.Addr+" in main")
	release()
	p.within("dialog .outcome", "Refused. Nothing was changed.", "plan has changed since it was shown", "shows the new one")
	p.within("dialog", "Now: "+primary.Addr, "writes continue on "+primary.Addr)
	p.until("(r => r.top > 0 && r.bottom < innerHeight)(document.querySelector('dialog .outcome').getBoundingClientRect())")
	if now, _, _ := s.servers(t); now != primary {
		t.Fatalf("a plan that nobody has seen has promoted %s", now.Name)
	}

	p.promote()
	p.sees(chosen.Addr + " became the primary")
}

func (s *site) oneBanner(t *testing.T) {
	_, replica, _ := s.servers(t)
	p := s.logIn(t, 0, "operate", clusterPage, laptop)
	p.click("Pause failover")
	p.fill("dialog .field input", "the `switch` is replaced")
	p.confirm("Paused main")
	lab.Must(t, replica.Kill())
	for _, link := range []string{"History", "Switchover to", "Audit log", "Stores", "Doctor", "Clusters", "main"} {
		p.click(link)
		p.within(".answer", "Paused by web UI (token operate-token)", "the `switch` is replaced", replica.Addr+" of main is dead")
	}
	p.within(".findings", "Start downtime…")
	if list := p.actions(); slices.ContainsFunc(list, func(x string) bool { return strings.HasPrefix(x, "Forget") }) {
		t.Errorf("the role operate cannot forget a server, but gets %q", list)
	}
	if eval[bool](p, "[...document.querySelectorAll('main code')].some(e => e.innerText === 'switch')") {
		t.Error("a person's reason is shown as a command")
	}
	p.click("Resume failover")
	p.confirm("Ended the pause of main")

	p = s.logIn(t, 1, "admin", clusterPage, laptop)
	p.sees("Forget " + replica.Addr)
	p = s.logIn(t, 2, "read", clusterPage, laptop)
	p.sees(replica.Addr + " of main is dead")
	p.click(replica.Addr)
	p.sees("Seen by")
	if list := p.actions(); len(list) > 0 || strings.Contains(p.text(), "drag a replica") {
		t.Errorf("the role read gets %q", list)
	}
	_, err := s.ReturnServer(t.Context(), replica)
	lab.Must(t, err)
}

func (s *site) frozenSidecar(t *testing.T) {
	primary, _, _ := s.servers(t)
	node := s.follower(t)
	p := s.logIn(t, node, "operate", clusterPage, laptop)
	p.sees("Clients of main can write", "Where writes go")
	p.click("History")
	p.sees("Clients can write", "Switchover to")

	lab.Must(t, s.Sidecars[node].Freeze())
	frozen := time.Now()
	lab.Must(t, primary.Kill())
	p.sees("Not live")
	suite.Within(t, "noticing the silence", time.Since(frozen), 3*time.Second)
	const lastAnswer = "/Last answer\\s+([\\d:]+)/.exec(document.body.innerText)[1]"
	shown, err := time.Parse(time.DateTime, frozen.UTC().Format(time.DateOnly)+" "+eval[string](p, lastAnswer))
	if late := shown.Sub(frozen); err != nil || (late > time.Second && late < time.Hour) { // more: before midnight
		t.Errorf("the sidecar froze at %s, but the last answer is from %s (%v)", frozen.UTC(), shown, err)
	}
	eval[bool](p, `(() => {
		window.wasGreen = false;
		new MutationObserver(() => wasGreen ||= !!document.querySelector('.answer .ok, main > .page:not(.is-old)'))
			.observe(document.body, {subtree: true, childList: true, attributes: true});
		return history.back() ?? true;
	})()`)
	p.sees("Where writes go", "Not live", "It is unknown whether clients can write")
	p.until("document.querySelector('.answer a[href=\"" + s.url((node+1)%3) + clusterPage + "\"]')")
	eval[bool](p, "history.forward() ?? true")
	p.sees("Failovers and switchovers", "Not live")
	if eval[bool](p, "wasGreen") {
		t.Error("an old page has looked healthy")
	}

	// The history was opened while the sidecar was frozen.
	lab.Must(t, s.Sidecars[node].Thaw())
	p.sees("Failover to ", "Clients can write")
	p.within(".top", "Live")

	// Without semi-sync, a failover may have lost transactions.
	p.until("document.querySelector('.answer .loss button:enabled')?.click(), document.querySelector('dialog')")
	p.confirm("Acknowledged main-")
	p.until("document.querySelector('.answer .ok') && !document.querySelector('.answer .loss')")

	p.click("Failover to ")
	p.sees("Writes stopped for")
	p.until("document.activeElement.id === 'main'")
	p.do(chromedp.KeyEvent(kb.Tab))
	p.until("document.activeElement.closest('main')")
	visit(t, s.url(node)+"/ui/recoveries/other-7", laptop).sees("The history has no recovery other-7", "Clients can write")
}

func (s *site) frozenLeader(t *testing.T) {
	node := s.follower(t)
	leader := (node + len(s.Sidecars) - 1) % len(s.Sidecars)
	p := s.logIn(t, node, "admin", "/ui/", laptop)
	const nodes = "document.querySelector('.nodes')?.innerText"
	p.until(nodes + "?.split('Follower').length === 3")
	banners := p.recordBanners()
	lab.Must(t, s.Sidecars[leader].Freeze())
	p.until(fmt.Sprintf("['Leader', 'Silent'].every(word => %s.includes(word)) && !document.querySelector('.is-old')", nodes))
	lab.Must(t, s.Sidecars[leader].Thaw())
	t.Logf("the page has shown:\n%s", strings.Join(banners(), "\n"))
	wantNoBlame(t, banners())
}
