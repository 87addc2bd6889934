package heartbeat

import (
	"testing"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/test/fake"
)

func TestANodeAnswersOnlyForItself(t *testing.T) {
	view := func(observer string, a topology.Addr) peer.AgedView {
		return peer.AgedView{View: topology.View{Observer: observer, Instance: a}}
	}
	reply := peer.ProbeReply{Node: "n3", Views: []peer.AgedView{view("n3", fake.A), view("n2", fake.B)}}
	got := CheckReply("n2", []topology.Addr{fake.A}, reply)
	if got.Node != "n2" || len(got.Views) != 1 || got.Views[0].Observer != "n2" || got.Views[0].Instance != fake.A {
		t.Errorf("%+v", got)
	}
}
