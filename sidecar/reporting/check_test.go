package reporting

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/test/fake"
)

func TestANodeAnswersOnlyForItself(t *testing.T) {
	view := func(observer string, a topology.Addr) peer.AgedView {
		return peer.AgedView{View: topology.View{Observer: observer, Server: a}}
	}
	reply := peer.ProbeReply{Node: "n3", Views: []peer.AgedView{view("n3", fake.A), view("n2", fake.B)}}
	got := CheckReply("n2", []topology.Addr{fake.A}, reply)
	if got.Node != "n2" || len(got.Views) != 1 || got.Views[0].Observer != "n2" || got.Views[0].Server != fake.A {
		t.Errorf("%+v", got)
	}
}

func TestAnAgentCannotForgeOrDamageAnOverride(t *testing.T) {
	now := time.Now()
	report := func(o topology.Override) topology.Proxy {
		return reportOfAgent(peer.Report{Proxies: map[string]topology.Proxy{"main": {Override: &o}}}).Proxies["main"]
	}
	p := report(topology.Override{Mode: topology.Fenced, At: now, By: "alice (token oncall)"})
	if p.Override == nil || !strings.HasSuffix(p.Override.By, "(reported by an agent)") {
		t.Errorf("%+v", p.Override)
	}
	for name, o := range map[string]topology.Override{
		"an unknown mode":      {Mode: "x", At: now},
		"a long address":       {Mode: topology.Open, At: now, Primary: topology.Addr(strings.Repeat("a", 2000))},
		"year 10000 in UTC":    {Mode: topology.Open, At: time.Date(9999, 12, 31, 23, 0, 0, 0, time.FixedZone("", -5*3600))},
		"an impossible offset": {Mode: topology.Open, At: now.In(time.FixedZone("", 24*3600))},
	} {
		if p := report(o); p.Override != nil || p.Error == "" {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestTheLeaderKeepsFewConnectionsOfAnAgent(t *testing.T) {
	longest := topology.Connection{User: strings.Repeat("u", 128), Host: strings.Repeat("f", 45), Port: 65535}
	p := topology.Proxy{Mode: topology.Paused, Attached: slices.Repeat([]topology.Connection{longest}, 100_000)}
	for n := range p.Attached {
		p.Attached[n].User = fmt.Sprintf("%0128d", n)
	}
	got := reportOfAgent(peer.Report{Proxies: map[string]topology.Proxy{"main": p}}).Proxies["main"]
	if got.Error != "" || len(got.Attached) != maxAgentAttached || cap(got.Attached) > 2*maxAgentAttached {
		t.Errorf("%d connections, memory for %d, error %q", len(got.Attached), cap(got.Attached), got.Error)
	}
}

func TestOnlyListedFieldsOfAnAgentAreUsed(t *testing.T) {
	forged := topology.Proxy{Node: "node1", Rows: []topology.Row{{Name: "a:1"}}, StoredEpoch: 9, LeaseExpired: true,
		FencedAt: time.Now(), IsLeaving: true}
	if got := proxyOfAgent(forged); !reflect.DeepEqual(got, topology.Proxy{}) {
		t.Errorf("%+v", got)
	}
}

func TestAnAgentReportsWhatEndsTheWaitForAReplica(t *testing.T) {
	reported := topology.Proxy{KillsOnDisconnect: true, ShortLimit: "mysql-default_query_timeout is 1000 ms"}
	if got := proxyOfAgent(reported); !reflect.DeepEqual(got, reported) {
		t.Errorf("%+v", got)
	}
}
