package web_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/test/suite"
)

// some returns a random selection in a random order.
func some[T any](r *rand.Rand, all ...T) []T {
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:r.IntN(len(all)+1)]
}

// randomCluster has a random part of everything that the banner and the findings can show.
func randomCluster(r *rand.Rand) api.ClusterStatus {
	text := func() string {
		return []string{"", "plain words", "run `remora status` now", "`first` and docs/on-call/symptoms.md"}[r.IntN(4)]
	}
	actions := func() []advice.Action {
		return advice.Describe("orders", "", some(r, advice.Wait.Now(), advice.StartReplica.On("db3:3306", "db4:3306"),
			advice.ForceClone.On("db3:3306"), advice.Read.Now().Explaining("ProxyBehind", "proxybehind"))...)
	}
	c := []func() *state{partly, nobody, acting, restarting}[r.IntN(4)]().clusters["orders"]
	c.Findings = nil
	for _, code := range some[model.Code](r, "A", "A", "B", "C") {
		c.Findings = append(c.Findings, model.Finding{Code: code, Priority: 1 + r.IntN(5), IsPlanned: r.IntN(2) == 0,
			Server: c.Servers[r.IntN(3)].Addr, Title: text(), Message: text(), Evidence: some(r, "x", "y"), Actions: actions()})
	}
	a := &c.Availability
	a.Work, a.News, a.Cause, a.Activity, a.Actions = text(), text(), text(), text(), actions()
	a.Warnings = some(r, "The first warning.", "The second warning.")
	a.Losses = some(r, model.LossNotice{Recovery: "orders-16", Message: "A possible loss."})
	if r.IntN(2) == 0 {
		c.Paused = &model.Paused{By: "ana", Reason: text()}
	}
	return c
}

// After any sequence of changes, the banner shows each of its parts, and no earlier ones.
func TestNoPartOfTheBannerHidesAnother(t *testing.T) {
	r := rand.New(rand.NewPCG(suite.Seed(), 0))
	m := serve(t, partly())
	p := open(t, m, "/ui/clusters/orders", desktop)
	for n := range 80 {
		c := randomCluster(r)
		c.Availability.Headline = fmt.Sprintf("State %d.", n)
		m.set(func(s *state) { s.clusters["orders"] = c })
		want := fmt.Sprintf("%t,%d,%d,%t", c.Paused != nil, len(c.Availability.Warnings), len(c.Availability.Losses),
			c.Availability.Cause != "")
		p.until(fmt.Sprintf(`(text => text?.includes('State %d.') && [text.includes('Paused by ana'), text.split(' warning.').length - 1,
			text.split('A possible loss.').length - 1, text.includes('Cause')].join() === %q)(
			document.querySelector('.answer')?.innerText)`, n, want))
	}
}
