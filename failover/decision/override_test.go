package decision

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/topology"
)

func TestAForcedFailoverChangesTheOpenOne(t *testing.T) {
	force := failover.Request{ID: "r2", Kind: failover.KindFailover, Force: true, By: "ann"}
	named := force
	named.To = at("c")
	open := func() *build { return primary("a").replica("b").replica("c").kill("a").begin() }
	opened := open()
	for plan.Remaining(assess.Of(&opened.c))[0][0].Act != failover.CommitRoute {
		opened.effect(plan.Remaining(assess.Of(&opened.c))[0][0])
	}
	waits := primary("a").replica("b", has("0-1-99", "0-1-99")).replica("c").semiSync(1).kill("a").begin()
	waits.kill("c") // only c has transactions that may be acknowledged
	for _, c := range []struct {
		name    string
		b       *build
		ask     failover.Request
		to, why string
	}{
		{"nothing would change", open(), force, "", "is still running"},
		{"another one is named", open(), named, "c", ""},
		{"a loss is accepted", waits, force, "b", ""},
		{"not once the target accepts writes", opened, named, "", "b:3306 already accepts writes"},
		{"not a planned change", primary("a").replica("b").replica("c").ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover}).begin(), force, "", "is still running"},
	} {
		old := *c.b.c.Intent
		d := decide(c.b.ask(c.ask))
		if d.Intent == nil {
			if c.to != "" || len(d.Refusals) != 1 || !strings.Contains(d.Refusals[0].Message, c.why) {
				t.Errorf("%s: refused by %v", c.name, d.Refusals)
			}
			continue
		}
		in := d.Intent
		if in.ID != old.ID || in.Epoch != old.Epoch || in.To != at(c.to) || in.Forced != (c.b == waits) || in.By != "ann" ||
			in.Chosen != (c.ask.To != "") {
			t.Errorf("%s: it is %+v", c.name, in)
			continue
		}
		c.b.c.Intent, c.b.c.Request = d.Intent, nil
		c.b.ends(t, at(c.to), c.name)
	}
}

func TestNoProxyDelaysTheEndOfAnotherProxysOverride(t *testing.T) {
	b := primary("a").replica("b")
	for i := range b.c.Snapshot.Proxies {
		p := &b.c.Snapshot.Proxies[i]
		p.Override = &topology.Override{Node: p.Node, Mode: topology.Fenced}
	}
	first, second := b.c.Snapshot.Proxies[0].Node, b.c.Snapshot.Proxies[1].Node
	none := func(*topology.Override) bool { return false }
	if o := OverrideToRecord(b.assessed(), "",
		func(o *topology.Override) bool { return o.Node == first }); o.Node != second {
		t.Errorf("a recorded override hides the next one: %+v", o)
	}
	if o := OverrideToRecord(b.assessed(), first, none); o.Node != second {
		t.Errorf("a node with ever new overrides hides the next one: %+v", o)
	}
	if o := OverrideToRecord(b.assessed(), "z", none); o.Node != first {
		t.Errorf("after the last node: %+v", o)
	}
}
