package web_test

import (
	"testing"
	"time"

	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/suite"
)

// The limits are CPU time of the page, so that they also hold on a busy machine.
func TestAThousandClusters(t *testing.T) {
	m := serve(t, large(1000))
	p := open(t, m, "/ui/login", desktop)
	p.sees("Log in")
	spent := p.measure()
	eval[bool](p, "history.pushState(null, '', '/ui/'), dispatchEvent(new PopStateEvent('popstate'))")
	p.sees("shop-0000", "Recent events")
	first := spent()
	if rows := eval[int](p, "document.querySelectorAll('tr[data-row]').length"); rows > 100 {
		t.Errorf("%d rows are in the document", rows)
	}
	eval[bool](p, "(scrollTo(0, document.body.scrollHeight), true)")
	p.sees("shop-0999")
	eval[bool](p, "(scrollTo(0, 0), true)")
	p.sees("shop-0000")

	spent = p.measure()
	began := time.Now()
	m.set(func(s *state) {
		c := &s.fleet.Clusters[500]
		s.fleet.Availability = model.Availability{Possible: model.WritesImpossible,
			Headline: "Clients of shop-0500 cannot write"}
		c.Availability = api.ShortAvailability{Possible: s.fleet.Availability.Possible,
			Headline: s.fleet.Availability.Headline}
	})
	p.sees("Clients of shop-0500 cannot write")
	waited, update := time.Since(began), spent()

	<-time.After(time.Second) // the events are read again after a change
	spent = p.measure()
	<-time.After(3 * time.Second)
	idle := spent()
	t.Logf("CPU time: first rows %s, update %s (visible after %s), 3 s without changes %s", first, update, waited, idle)
	suite.Within(t, "showing the first rows", first, time.Second)
	suite.Within(t, "an update", update, time.Second)
	suite.Within(t, "the work of an idle page", idle, 30*time.Millisecond)
}

// measure returns a function that tells how much CPU time the page has used since.
func (p *tab) measure() func() time.Duration {
	p.t.Helper()
	used := func() time.Duration {
		reply, err := chromedp.Call(p.Context, performance.GetMetrics, struct{}{})
		if err != nil {
			p.t.Fatal(err)
		}
		for _, metric := range reply.Metrics {
			if metric.Name == "TaskDuration" {
				return time.Duration(metric.Value * float64(time.Second))
			}
		}
		p.t.Fatal("the browser does not tell the CPU time")
		return 0
	}
	domain := performance.EnableParams{TimeDomain: performance.EnableTimeDomainThreadTicks}
	if _, err := chromedp.Call(p.Context, performance.Enable, domain); err != nil {
		p.t.Fatal(err)
	}
	before := used()
	return func() time.Duration { return used() - before }
}
