package ledger

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// lines returns the time, the kind, the person and the message of each event after an ID.
func (bk *testLedger) lines(after uint64) (list []string) {
	events, _ := bk.s.Events.After(after)
	for _, x := range events {
		list = append(list, fmt.Sprintf("%s %s %s %s", x.At.Format(time.TimeOnly), x.Kind, x.By, x.Message))
	}
	return list
}

func TestTheEndOfPausesAndDowntimesIsRecordedOnce(t *testing.T) {
	bk := routed(t)
	bk.must(&RecordEvents{})
	until := epochZero.Add(time.Hour)
	bk.must(&Pause{Paused: model.Paused{By: "ann", Until: until}})
	bk.must(&Pause{Cluster: "main", Paused: model.Paused{By: "ann", Until: until.Add(time.Minute)}})
	bk.must(&SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: b, Until: until}})
	bk.must(&SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: c, Until: until.Add(time.Hour)}})
	last := bk.s.Events.Last
	expire := func(at time.Time) {
		if !bk.s.HasExpired(at) {
			t.Errorf("nothing to expire at %s", at)
		}
		for i := range 2 {
			bk.send(command(fmt.Sprintf("%s %d", at, i), at, &Expire{}))
		}
		if bk.s.HasExpired(at) {
			t.Errorf("something is left at %s", at)
		}
	}
	if bk.s.HasExpired(until.Add(-1)) {
		t.Error("something expires early")
	}
	expire(until)
	expire(until.Add(time.Minute))
	if diff := cmp.Diff([]string{
		"13:00:00 resumed  The pause of all clusters expired.",
		"13:00:00 downtime_ended  The downtime for b:3306 expired.",
		"13:01:00 resumed  The pause of cluster main expired.",
	}, bk.lines(last)); diff != "" {
		t.Error(diff)
	}
	if bk.s.PauseOf("main") != nil || len(bk.main().Downtimes) != 1 {
		t.Errorf("%+v", bk.main())
	}
}

func TestAnExpiredDowntimeIsRecordedBeforeTheNext(t *testing.T) {
	bk := routed(t)
	bk.must(&RecordEvents{})
	bk.must(&SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: b, Until: bk.now().Add(time.Second)}})
	last := bk.s.Events.Last
	bk.must(&SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: b, Until: bk.now().Add(time.Hour)}})
	if diff := cmp.Diff([]event.Kind{event.DowntimeEnded, event.DowntimeStarted}, kinds(bk.s, last)); diff != "" {
		t.Error(diff)
	}
}

func TestTheObserveModeBeginsAndEndsWithAnEvent(t *testing.T) {
	bk := &testLedger{t: t, s: NewState()}
	observe := func(cluster string) {
		bk.must(&Discover{Cluster: cluster, Addrs: []topology.Addr{a}, Observe: true})
		bk.must(&Discover{Cluster: cluster, Addrs: []topology.Addr{b}, Observe: true})
	}
	observe("early") // before the log begins
	bk.must(&RecordEvents{})
	observe("later")
	bk.must(&SetRoute{Cluster: "later", Writer: a})
	cmd := command("t", bk.now(), &Manage{Cluster: "later", Expect: bk.s.Clusters["later"].Route.Epoch})
	cmd.By = "ann"
	if res := bk.send(cmd); res.Refused != "" {
		t.Fatal(res.Refused)
	}
	var got []string
	events, _ := bk.s.Events.After(0)
	for _, x := range events {
		if x.Kind == event.Observed || x.Kind == event.Managed {
			got = append(got, fmt.Sprintf("%s %s %s", x.Kind, x.Cluster, x.By))
		}
	}
	if diff := cmp.Diff([]string{"observed early ", "observed later ", "managed later ann"}, got); diff != "" {
		t.Error(diff)
	}
}
