package web_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

var phone = look{390, 844, true}

func TestTheDialogNamesTheProxiesThatDelayASwitchover(t *testing.T) {
	p := open(t, serve(t, partly()), "/ui/clusters/orders", desktop)
	p.click("Switch over")
	p.sees("This proxy can delay or prevent the switchover", "node3: Not responding")
}

// The list of nodes, the map of the cluster and the CLI use the same words.
func TestAFaultOfAProxyHasOneName(t *testing.T) {
	for fault, p := range map[string]topology.Proxy{
		"Cut off":               {Hung: true, CutoffMethod: "stop"},
		"Not running":           {ProcessEnded: true},
		"Not responding":        {Hung: true},
		"Sidecar not reporting": {Silent: true},
		"Conflict":              {Conflict: "a scheduler"},
	} {
		s := partly()
		p.Node, p.Epoch, p.Seen = "node3", 117, ago(0)
		s.clusters["orders"].Proxies[2], s.fleet.Nodes[2].ProxyFault = p, p.Fault()
		m := serve(t, s)
		for path, element := range map[string]string{"/ui/": ".nodes tr:last-child .st.bad",
			"/ui/clusters/orders": ".proxies li:last-child .st"} {
			tab := open(t, m, path, desktop)
			tab.until(fmt.Sprintf("document.querySelector(%q)?.innerText === %q", element, fault))
		}
	}
}

func TestTheDataCenterOfThePrimaryIsDisplayed(t *testing.T) {
	s := partly()
	s.fleet.Clusters[0].DataCenter = "frankfurt"
	s.clusters["orders"].Servers[1].DataCenter = "paris"
	m := serve(t, s)
	open(t, m, "/ui/", desktop).sees("frankfurt")
	p := open(t, m, "/ui/clusters/orders", desktop)
	p.sees("Primary: db2:3306, data center paris")
	p.click("Switch over")
	p.sees("Now: db2:3306, data center paris")
}

func TestASwitchoverGroupsTheServersByDataCenter(t *testing.T) {
	s := partly()
	c := s.clusters["orders"]
	for i, name := range []string{"frankfurt", "paris", "paris", "frankfurt", ""} {
		c.Servers[i].DataCenter = name
	}
	p := open(t, serve(t, s), "/ui/clusters/orders", desktop)
	p.click("Switch over")
	p.sees("checks passed")
	const groups = `[...document.querySelectorAll('dialog .center')].map(group => group.querySelector('legend').innerText +
		' = ' + [...group.querySelectorAll('label b')].map(server => server.innerText).join('; '))`
	want := []string{"Same data center: paris = db3:3306, paris",
		"Other data center: frankfurt = db1:3306, frankfurt; db4:3306, frankfurt", "Data center not known = db5:3306"}
	if got := eval[[]string](p, groups); !slices.Equal(got, want) {
		t.Errorf("the dialog shows %q", got)
	}
}

func TestTheHistoryFindsPeople(t *testing.T) {
	s := partly()
	s.recoveries[0].Acknowledged = &model.Acknowledgement{By: "Eva (token ops)", Comment: "power failure"}
	m := serve(t, s)
	for name, found := range map[string]string{"eva": "Failover to db2:3306", "Ana": "Switchover to db1:3306"} {
		p := open(t, m, "/ui/history?q="+name, desktop)
		p.sees(found)
		if rows := eval[int](p, "document.querySelectorAll('.history tbody tr').length"); rows != 1 {
			t.Errorf("%s: %d recoveries instead of 1", name, rows)
		}
	}
}

func TestTheDetailsOfAServerAreVisibleOnAPhone(t *testing.T) {
	p := open(t, serve(t, partly()), "/ui/clusters/orders", phone)
	p.sees("Where writes go")
	p.click("db1:3306") // the last one
	p.until("document.querySelector('.card:popover-open .buttons')?.getBoundingClientRect().bottom <= innerHeight")
}

// The browser's own radio buttons have almost the colour of a dark background.
func TestRadioButtonsAreVisibleInDarkMode(t *testing.T) {
	p := open(t, serve(t, partly()), "/ui/clusters/orders", phone)
	p.click("Switch over")
	p.sees("checks passed")
	const colour = `getComputedStyle(document.querySelector('dialog input[type=radio]:not(:checked, :disabled)')).border`
	if got := eval[string](p, colour); !strings.Contains(got, "rgb(162, 171, 181)") {
		t.Errorf("a radio button has the border %s", got)
	}
}

func TestTheTableOfRecoveriesFitsBesideTheFindings(t *testing.T) {
	s := partly()
	s.recoveries[0].Lost = []model.LostPart{{Message: "3 transactions", Set: gtid.MustParse("0-1-3")}}
	for _, width := range []int64{1024, 1280} {
		p := open(t, serve(t, s), "/ui/clusters/orders", look{width, 800, false})
		p.sees("Writes stopped")
		if wide := eval[int](p, "document.documentElement.scrollWidth"); wide > int(width) {
			t.Errorf("the page has %d pixels in a window of %d", wide, width)
		}
		const beyond = `(t => t.getBoundingClientRect().right - t.closest('section').getBoundingClientRect().right)(
			document.querySelector('table.history'))`
		if pixels := eval[float64](p, beyond); pixels > 0 {
			t.Errorf("at %d pixels, the table runs %v past its card", width, pixels)
		}
		if lost := eval[float64](p, "document.querySelector('td.lost').clientWidth"); lost < 90 {
			t.Errorf("at %d pixels, the column Lost has only %v", width, lost)
		}
	}
}

func TestTheFirstNumberOfLostTransactionsIsMarkedAsAnEstimate(t *testing.T) {
	s := partly()
	r := &s.recoveries[0]
	r.Lost = []model.LostPart{{Message: "3 transactions on db1:3306 (last seen 90ms ago) that db2:3306 does not " +
		"have: 0-1-(101..103)", Set: gtid.MustParse("0-1-(101..103)"), Precision: model.LossEstimated}}
	m := serve(t, s)
	const estimate = "possibly about 3 transactions"
	open(t, m, "/ui/history", desktop).sees(estimate)
	open(t, m, "/ui/clusters/orders", phone).sees(estimate)
	p := open(t, m, "/ui/recoveries/orders-16", desktop)
	p.sees("Lost: "+estimate, "last seen 90ms ago")
	m.set(func(s *state) {
		r.Lost = []model.LostPart{{Set: gtid.MustParse("0-1-(101..105)"), Precision: model.LossExact,
			Message: "0-1-(101..105) of db1:3306 were saved as SQL in /r/x.sql on node1 (5 transactions, 7 changes)"}}
		s.clusters["orders"].Last.Lost = r.Lost
	})
	p.sees("Lost: 5 transactions.", "saved as SQL")
	if text := p.text(); strings.Contains(text, "last seen 90ms ago") {
		t.Errorf("the estimate is still there:\n%s", text)
	}
}

func TestASuppressedFailoverHasNoLoss(t *testing.T) {
	s := partly()
	s.recoveries[0].Intent.Kind, s.recoveries[0].Outcome = model.KindSuppressed, model.Aborted
	m := serve(t, s)
	for _, path := range []string{"/ui/history", "/ui/clusters/orders"} {
		p := open(t, m, path, desktop)
		p.sees("Suppressed failover")
		if lost := eval[string](p, "document.querySelector('td.lost').innerText"); lost != "–" {
			t.Errorf("%s: lost %q", path, lost)
		}
	}
}

// The keyboard opens the full text.
func TestALongEventIsShownOnOneLine(t *testing.T) {
	m := serve(t, partly())
	for _, path := range []string{"/ui/", "/ui/audit?all=1"} {
		p := open(t, m, path, desktop)
		p.sees("Completed the failover from db1:3306 to db2:3306")
		if strings.Contains(p.text(), "after it was last seen (") {
			t.Errorf("%s shows the full text at once", path)
		}
		eval[bool](p, "document.querySelector('.event summary').focus() ?? true")
		p.do(chromedp.KeyEvent(kb.Enter))
		p.sees("90ms before the failover started) are unknown.")
	}
}

// The title counts what the page lists, as the CLI does.
func TestTheDoctorCountsEachProblemOnce(t *testing.T) {
	s := allHealthy()
	for _, server := range []topology.Addr{"cat2:3306", "cat3:3306"} { // sync_binlog is 0 there too
		f := s.report.Findings[1]
		f.Location, f.Advice.Target = string(server), string(server)
		s.report.Findings = append(s.report.Findings, f)
	}
	p := open(t, serve(t, s), "/ui/doctor", desktop)
	p.sees("2 warnings, 1 incomplete check, 1 hint",
		"On each of cat1:3306, cat2:3306, cat3:3306, in one session:", "Remora can correct 1 of the 4 entries below.", "The same problem in several places counts once.")
	if rows := eval[int](p, "document.querySelectorAll('.doctor > li').length"); rows != 4 {
		t.Errorf("the page lists %d problems", rows)
	}
}

func TestTheDoctorNamesPausedClusters(t *testing.T) {
	s := allHealthy()
	s.report.Paused, s.report.Findings = []string{"analytics"}, s.report.Findings[:0]
	s.report.Verdict = s.report.Judge()
	open(t, serve(t, s), "/ui/doctor", desktop).sees("Remora will not fail over these paused clusters: analytics.")
}

func TestTheLastReadingOfAServerBecomesOlder(t *testing.T) {
	p := open(t, serve(t, allHealthy()), "/ui/clusters/catalog", desktop)
	p.click("cat3:3306")
	p.sees("Last seen")
	// The event draws the ages again. The page would correct a change of the browser's clock.
	p.until(`document.dispatchEvent(new Event('visibilitychange')) &&
		/Last seen\s+([2-9]|\d\d)(\.\d)?\ss\sago/.test(document.body.innerText)`)
}

func TestAProxyNamesADeadPrimary(t *testing.T) {
	for _, proxies := range []int{3, 12} { // many share a box
		s := allHealthy()
		c := s.clusters["catalog"]
		c.Servers[1].Reach = topology.Down
		for n := len(c.Proxies); n < proxies; n++ {
			x := c.Proxies[0]
			x.Node = fmt.Sprintf("node%d", n+1)
			c.Proxies = append(c.Proxies, x)
		}
		s.clusters["catalog"] = c
		open(t, serve(t, s), "/ui/clusters/catalog", desktop).sees("Its writer is down")
	}
}

func TestAProxyOrAReplicaWithAFaultDoesNotLookHealthy(t *testing.T) {
	s := allHealthy()
	c := s.clusters["catalog"]
	c.Proxies[0].ClientLimit = "mysql-max_connections"
	c.Proxies[1].Failures = []topology.ServerFailure{{Server: c.Primary, Writer: true}}
	c.Proxies[2].Error = "an error that nobody knows"
	c.Servers[0].Silence = new(topology.Duration(time.Minute))
	s.clusters["catalog"] = c
	p := open(t, serve(t, s), "/ui/clusters/catalog", desktop)
	for _, text := range []string{"At a limit", "Connections fail", c.Proxies[2].Error, "Receives nothing"} {
		p.sees(text)
	}
}

func TestTheDetailsOfAServerDoNotHideTheOthers(t *testing.T) {
	for _, width := range []int64{765, 1440} {
		p := open(t, serve(t, allHealthy()), "/ui/clusters/catalog", look{width, 1200, false})
		for _, server := range []string{"cat2:3306", "cat4:3306"} {
			p.click(server)
			p.until("document.querySelector('.card:popover-open .facts')")
			hidden := eval[string](p, `[...document.querySelectorAll('button.server')].filter((name) => {
				const {left, top, width, height} = name.getBoundingClientRect();
				return !name.contains(document.elementFromPoint(left + width / 2, top + height / 2));
			}).map((name) => name.innerText).join(', ')`)
			if hidden != "" {
				t.Errorf("at %d pixels, the details of %s hide %s", width, server, hidden)
			}
			eval[bool](p, "document.querySelector('.card:popover-open').hidePopover() ?? true")
		}
	}
}

// A recovery gets such an ID after an outage or a suppressed failover with the same route.
func TestTheRecordOfARecoveryFindsItsCluster(t *testing.T) {
	s := partly()
	s.recoveries[0].Intent.ID, s.recoveries[0].Intent.Request = "orders-16.2", "new-disks"
	m := serve(t, s)
	for _, id := range []string{"orders-16.2", "new-disks"} {
		open(t, m, "/ui/recoveries/"+id, desktop).sees(s.clusters["orders"].Availability.Headline, "Writes stopped for")
	}
}

func TestARefusedFailoverIsNotAnnounced(t *testing.T) {
	s := partly()
	c := s.clusters["orders"]
	c.Findings = []model.Finding{{Code: "DeadMaster", Priority: 1, Message: "dead", Recovery: model.KindFailover}}
	c.Refusals = []model.Refusal{{Rule: "anti_flap", Message: "too soon", Remedy: "run `remora recovery ack orders`"}}
	s.clusters["orders"] = c
	open(t, serve(t, s), "/ui/clusters/orders", desktop).sees("Remora will not start a failover now.")
}

func TestTheBannerOpensTheAdvisedAction(t *testing.T) {
	s := nobody()
	c := s.clusters["orders"]
	c.Availability.Actions = []advice.Action{{Kind: advice.Acknowledge, Text: "Acknowledge the last recovery."}}
	c.Refusals = []model.Refusal{{Rule: "anti_flap", Message: "too soon"}}
	s.clusters["orders"] = c
	p := open(t, serve(t, s), "/ui/clusters/orders", desktop)
	p.until("document.querySelector('.answer .do button')?.innerText.includes('Allow failover now')")
	p.click("Allow failover now")
	p.until("document.querySelector('dialog[open]')")
}

func TestEqualFindingsAppearOnceWithTheirConsequences(t *testing.T) {
	s := partly()
	c := s.clusters["orders"]
	c.Findings = []model.Finding{{Code: "PrimarySemiSyncBlocked", Priority: 2, Cause: "ReplicaDead",
		Title: "Commits are waiting"}}
	for _, a := range []topology.Addr{"db1:3306", "db3:3306"} {
		c.Findings = append(c.Findings, model.Finding{Code: "ReplicaDead", Server: a, Priority: 4,
			Title: string(a) + " is down", GroupTitle: "Two are down", Message: string(a) + " refuses connections"})
	}
	s.clusters["orders"] = c
	p := open(t, serve(t, s), "/ui/clusters/orders", desktop)
	p.sees("Two are down", "As a result: Commits are waiting.")
	if n := strings.Count(p.text(), "refuses connections"); n != 1 {
		t.Errorf("the details appear %d times", n)
	}
}

func TestRecentEventsHaveOneLineForARecovery(t *testing.T) {
	s := allHealthy()
	s.events = nil
	for i, kind := range []string{"recovery_started", "recovery_step", "recovery_ended"} {
		s.events = append(s.events, event{ID: uint64(i + 1), At: ago(time.Duration(3-i) * time.Second), Kind: kind,
			Recovery: "orders-1", Title: kind, Message: kind + "."})
	}
	p := open(t, serve(t, s), "/ui/", desktop)
	p.sees("recovery_ended")
	if n := eval[int](p, `document.querySelectorAll('.events li').length`); n != 1 {
		t.Errorf("%d lines", n)
	}
}
