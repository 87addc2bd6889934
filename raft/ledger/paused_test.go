package ledger

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestPausesOfAClusterAndOfTheFleetAreIndependent(t *testing.T) {
	s := NewState()
	apply := func(at time.Time, op any) Result {
		return s.Apply(s.Index+1, command(fmt.Sprint(s.Index), at, op))
	}
	now := epochZero
	pause := func(cluster string, hours int) Result {
		p := model.Paused{By: "ann", Reason: "disks"}
		if hours > 0 {
			p.Until = now.Add(time.Duration(hours) * time.Hour)
		}
		return apply(now, &Pause{Cluster: cluster, Paused: p})
	}
	if res := pause("main", 1); res.Rule != RuleUnknown {
		t.Errorf("an unknown cluster was paused: %+v", res)
	}
	apply(now, &Discover{Cluster: "main", Addrs: []topology.Addr{a}})
	if res := pause("main", 2); res.Refused != "" || !s.PauseOf("main").Lasts(now) || s.PauseOf("other").Lasts(now) {
		t.Errorf("%+v, %v, %v", res, s.PauseOf("main"), s.PauseOf("other"))
	}
	pause("", 1)
	if p := s.PauseOf("main"); p.Fleet || !p.Other.Fleet || !s.PauseOf("later").Fleet {
		t.Errorf("the pause that ends later applies, and later clusters are paused too: %v", p)
	}
	res := apply(now, &Resume{})
	if res.Refused != "" || !s.PauseOf("main").Lasts(now) || s.PauseOf("later").Lasts(now) {
		t.Errorf("%+v", res)
	}
	pause("", 0)
	if p := s.PauseOf("main"); !p.Fleet || p.Other.Fleet || s.Paused.Other != nil {
		t.Errorf("a pause without an end is the longest: %v", p)
	}
	if res := apply(now, &Resume{Cluster: "main"}); res.Refused != "" || !s.PauseOf("main").Fleet {
		t.Errorf("%+v", res)
	}
	if res := apply(now, &Resume{Cluster: "main"}); !strings.Contains(res.Refused, "remora resume --all") {
		t.Errorf("%+v", res)
	}
	apply(now, &Resume{})
	pause("main", 1)
	if res := apply(now.Add(time.Hour), &Resume{Cluster: "main"}); res.Rule != RuleDone {
		t.Errorf("a pause that had ended was resumed: %+v", res)
	}
}
