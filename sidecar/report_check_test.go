package sidecar

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/reporting"
	"github.com/remora-ha/remora/test/fake"
)

// leadingNode returns a leader that knows both servers of main and runs no loops.
func leadingNode(t *testing.T) (follower, *leader.Term) {
	f := newFollower()
	f.routed(t)
	f.Observer.Targets = map[topology.Addr]monitor.Target{fake.A: {Cluster: "main"}, fake.B: {Cluster: "main"}}
	leading := f.newTerm(1)
	f.SetTerm(leading)
	return f, leading
}

func TestAHeartbeatThatWouldDoLastingDamageIsRefused(t *testing.T) {
	f, term := leadingNode(t)
	for want, h := range map[string]peer.Report{
		"remove acknowledged.json": {Acknowledged: map[string]uint64{"main": reporting.MaxEpochAhead + 1}},
		"reports an invalid":       {Proxies: map[string]topology.Proxy{"main": {Epoch: math.MaxUint64}}},
		"lease.ttl":                {TTL: topology.Forever},
		"lease.fence_time":         {FenceTime: config.LongestLease + 1},
	} {
		h.Node, h.ID, h.Seq, h.Started = "n2", "n2", 1, time.Now()
		if _, err := f.SubmitReport(t.Context(), h); !errors.Is(err, api.ErrBadInput) || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
	if _, heard := term.Evidence.Node("n2"); heard || f.raft.State().Base != 0 || f.raft.State().Index != 2 {
		t.Errorf("it had an effect: %+v", f.raft.State())
	}
	// The ledger was lost, but a node still knows which epoch it has acknowledged.
	h := peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: 1, Started: time.Now(),
		Acknowledged: map[string]uint64{"main": 1 << 30}}
	if _, err := f.SubmitReport(t.Context(), h); err != nil || f.raft.State().Base == 0 {
		t.Errorf("base %d: %v", f.raft.State().Base, err)
	}
}

// A forged report may have raised the epochs above the limit for new nodes. The fleet must still
// work.
func TestANodeWithAnEpochOfTheLedgerIsAlwaysRegistered(t *testing.T) {
	f, _ := leadingNode(t)
	f.raft.Copy.Base = 1 << 53
	f.routedAgain(t)
	epoch := f.raft.State().Clusters["main"].Route.Epoch
	h := peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: 1, Started: time.Now(),
		Acknowledged: map[string]uint64{"main": epoch},
		TTL:          f.Settings.Lease.TTL}
	if reply, err := f.SubmitReport(t.Context(), h); err != nil || reply.Lease == 0 {
		t.Error(err)
	}
}

// routedAgain commits the same route with a new epoch.
func (f follower) routedAgain(t *testing.T) {
	t.Helper()
	route := f.raft.State().Clusters["main"].Route
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Expect: route.Epoch,
		Writer:  route.Writer,
		Readers: route.Readers}})
}

// A report must not contain views of other nodes, because a majority must confirm that a primary
// has failed.
func TestAHeartbeatCannotContainViewsOfOtherNodes(t *testing.T) {
	f, term := leadingNode(t)
	dead := peer.Report{Node: "n2", ID: "n2", Proxy: true, Seq: 1, Started: time.Now(),
		Files: []topology.File{{Node: "n3", Destination: "/f"}}}
	for _, observer := range []string{"n1", "n2", "n3"} {
		for _, a := range []topology.Addr{fake.A, fake.B} {
			dead.Views = append(dead.Views, peer.AgedView{View: topology.View{Observer: observer, Server: a,
				Reach: topology.Refused}})
		}
	}
	if _, err := f.SubmitReport(t.Context(), dead); err != nil {
		t.Fatal(err)
	}
	c := term.Controller("main").InputOf(nil)
	if i := c.Snapshot.Server(fake.A); i.Reach != topology.Partial || len(i.Views) != 1 || i.Views[0].Observer != "n2" {
		t.Errorf("%s is %s: %+v", fake.A, i.Reach, i.Views)
	}
	if c.Snapshot.Files[0].Node != "n2" {
		t.Errorf("%+v", c.Snapshot.Files)
	}
}

func TestWhatIsNotConfiguredIsNotKept(t *testing.T) {
	f, term := leadingNode(t)
	h := peer.Report{Node: "n2", ID: "n2", Proxy: true, Started: time.Now(), Acknowledged: map[string]uint64{},
		Proxies: map[string]topology.Proxy{}}
	for seq := range uint64(20) {
		h.Seq, h.Since = seq+1, seq
		for i := range 100 {
			name := fmt.Sprintf("c%d-%d", seq, i)
			h.Acknowledged[name], h.Proxies[name] = 1, topology.Proxy{}
			h.Holds = append(h.Holds, name)
			h.Views = append(h.Views, peer.AgedView{View: topology.View{Server: topology.Addr(name + ":3306")}})
			h.Unchanged = append(h.Unchanged, peer.UnchangedView{Server: topology.Addr(name + ":3306")})
		}
		if _, err := f.SubmitReport(t.Context(), h); err != nil {
			t.Fatal(err)
		}
	}
	r := term.Evidence.Nodes["n2"]
	if n := len(r.Acked) + len(r.Proxies) + len(r.Views) + len(f.raft.State().Nodes["n2"].Holds); n > 0 {
		t.Errorf("%d things are kept", n)
	}
}

// The time in the ledger comes from the leader's clock, which may be wrong. So each node uses its
// own clock.
func TestAFollowerNotesWhenARecoveryEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		after := f.start(t)
		f.opened(t, after)
		f.begin(t, model.KindSwitchover)
		_, _ = f.raft.Apply(t.Context(), ledger.Command{ID: "end", At: time.Now().Add(24 * time.Hour),
			Conclude: &ledger.Conclude{
				Cluster: "main", IntentID: "i1", Outcome: model.RolledBack,
			}})
		after(time.Second)
		last := f.raft.State().Clusters["main"].Last()
		if at := f.endings.At("main", last); time.Since(at) != time.Second {
			t.Errorf("it ended at %s, noted is %s, now is %s", last.EndedAt, at, time.Now())
		}
	})
}

// FuzzHeartbeat sends any report of a configured node to a leader, which then makes its
// decisions.
func FuzzHeartbeat(f *testing.F) {
	f.Fuzz(func(t *testing.T, data []byte) {
		var h peer.Report
		if json.Unmarshal(data, &h) != nil {
			return
		}
		l, term := leadingNode(t)
		for _, node := range []string{"n2", "n3"} {
			h.Node = node
			_, _ = l.SubmitReport(t.Context(), h)
		}
		c := term.Controller("main").WithLeaderState(term.Controller("main").InputOf(nil))
		v := explain.Examine(assess.Of(&c))
		_ = topology.Lines(&c.Snapshot)
		for _, out := range []any{c, v, l.Status()} {
			if _, err := json.Marshal(out); err != nil {
				t.Fatalf("the answer of the API cannot be written: %v", err)
			}
		}
	})
}
