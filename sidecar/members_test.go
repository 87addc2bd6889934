package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
)

// lead makes the sidecar the leader and starts a term.
func (f follower) lead() *leader.Term {
	t := f.newTerm(1)
	f.SetTerm(t)
	return t
}

func TestAnUnknownNodeGetsNoLease(t *testing.T) {
	f := newFollower()
	f.lead()
	reply, err := f.SubmitReport(t.Context(), peer.Report{Node: "n9", ID: "n9", Proxy: true, Seq: 1, Started: time.Now()})
	if !errors.Is(err, api.ErrBadInput) || reply.Lease != 0 {
		t.Errorf("%+v, %v", reply, err)
	}
	if _, registered := f.raft.State().Nodes["n9"]; registered {
		t.Error("it was registered")
	}
}

// The fleet has format 1, which the older program could read.
func TestOnlyThePreviousReleaseRunsBesideThisOne(t *testing.T) {
	for format, isRefused := range map[int]bool{1: true, ledger.Version - 1: false} {
		f := newFollower()
		var log strings.Builder
		f.Greeter.Log = slog.New(slog.NewTextHandler(&log, nil))
		f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n2", ID: "n2/a",
			API: "n2:1", Raft: "n2:2", Role: ledger.Joining}}})
		f.lead()
		if version := f.raft.State().Version; version != 1 {
			t.Fatalf("the fleet has format %d", version)
		}
		check := func(what string, answer any) {
			text := fmt.Sprint(answer)
			if strings.Contains(text, "runs Remora c39fbaf1 or older, which cannot run in one fleet") != isRefused {
				t.Errorf("format %d, %s: %s", format, what, text)
			}
		}
		for _, name := range []string{"n2", "n2", "n7"} { // a member, twice, and a new node
			reply, err := f.Greeter.Answer(t.Context(), peer.Hello{Name: name, ID: name + "/a", API: name + ":1",
				Raft: name + ":2", IsEmpty: name == "n7", Format: format})
			if err != nil || (reply.Refused != "") != isRefused {
				t.Errorf("format %d, %s: %q, %v", format, name, reply.Refused, err)
			}
			check("the greeting of "+name, reply.Refused)
		}
		check("the log", &log)
		if n := strings.Count(log.String(), "n2 runs Remora"); n > 1 {
			t.Errorf("the log names n2 %d times", n)
		}
		report := peer.Report{Node: "n2", ID: "n2/a", Seq: 1, Started: time.Now(), LedgerVersion: format}
		reply, err := f.SubmitReport(t.Context(), report)
		check("the report of a voter", err)
		secret := strings.Repeat("s", 32)
		report.Node, report.ID, report.Proxy = peer.AgentName("web", secret), peer.AgentID(secret), true
		agentReply, err := f.SubmitAgentReport(t.Context(), peer.AgentReport{Position: peer.Position{Secret: secret}, Report: report})
		check("the report of an agent", err)
		if (reply.Lease == 0) != isRefused || (agentReply.Lease == 0) != isRefused {
			t.Errorf("format %d: the leases are %s and %s (%v)", format, reply.Lease, agentReply.Lease, err)
		}
	}
}

// The leader has no report of n2, as after a restart of n2.
func TestACopyOfANodeIsRefusedWhileTheOriginalAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		atOldAddress peer.Hello
		isRefused    bool
	}{
		"the original runs":             {peer.Hello{ID: "n2/a", API: "n2:1"}, true},
		"both addresses reach the node": {peer.Hello{ID: "n2/a", API: "copy:1"}, false},
		"another node has the address":  {peer.Hello{ID: "n4/a", API: "n2:1"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower()
			f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n2", ID: "n2/a",
				API: "n2:1", Raft: "n2:2", Role: ledger.Joining}}})
			f.lead()
			<-time.After(time.Minute)
			f.Greeter.Greet = func(context.Context, string, peer.Hello) (peer.HelloReply, error) {
				return peer.HelloReply{Hello: c.atOldAddress}, nil
			}
			reply, err := f.Greeter.Answer(t.Context(), peer.Hello{Name: "n2", ID: "n2/a", API: "copy:1", Raft: "copy:2"})
			if err != nil || strings.Contains(reply.Refused, "already running") != c.isRefused {
				t.Errorf("%s: %q, %v", name, reply.Refused, err)
			}
			_, err = f.SubmitReport(t.Context(), peer.Report{Node: "n2", ID: "n2/a", API: "copy:1", Seq: 1,
				Started: time.Now()})
			if (err != nil) != c.isRefused {
				t.Errorf("%s: its report: %v", name, err)
			}
			sender := newFollower()
			if sender.Greeter.NoteReply(reply); sender.MustClose(sender.raft.State()) != c.isRefused {
				t.Errorf("%s: its proxy is fenced: %t", name, !c.isRefused)
			}
		})
	}
}

func TestAFailoverWaitsForTheLeasesOfSilentNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.routed(t)
		f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n4", Proxy: true}}})
		f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n1", ID: "n1",
			Proxy: true}}})
		f.begin(t, model.KindFailover)
		term := f.lead()
		waits := func() (names []string) {
			for _, p := range term.Controller("main").InputOf(nil).Snapshot.Proxies {
				if !p.Satisfies(f.raft.State().Clusters["main"].Intent.Epoch) {
					names = append(names, p.Node)
				}
			}
			return names
		}
		if got := waits(); !slices.Equal(got, []string{"n1", "n2", "n3", "n4"}) {
			t.Errorf("right after the term began a failover waits for %v", got)
		}
		lease := f.Settings.Lease
		<-time.After(lease.TTL.D() + lease.FenceTime.D() - time.Millisecond)
		if got := waits(); !slices.Equal(got, []string{"n1", "n2", "n3", "n4"}) {
			t.Errorf("a moment before their leases are over it waits for %v", got)
		}
		<-time.After(time.Millisecond)
		if got := waits(); len(got) > 0 {
			t.Errorf("when their leases are over it waits for %v", got)
		}
	})
}

func TestASilentNodeIsRemovedOnlyByForceAndAfterItsLeaseHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: "n4", Proxy: true}}})
		if err := f.RemoveNode(t.Context(), "n4", api.RemoveRequest{Force: true}); !errors.Is(err, api.ErrNotLeader) {
			t.Errorf("on a follower: %v", err)
		}
		f.lead()
		began := time.Now()
		<-time.After(time.Second)
		var refused *api.RefusedError
		if err := f.RemoveNode(t.Context(), "n4", api.RemoveRequest{}); !errors.As(err, &refused) {
			t.Errorf("without force: %v", err)
		}
		if err := f.RemoveNode(t.Context(), "n4", api.RemoveRequest{Force: true}); err != nil {
			t.Fatal(err)
		}
		if took, lease := time.Since(began), f.Settings.Lease; took < lease.TTL.D()+lease.FenceTime.D() {
			t.Errorf("forgotten after %s, when a lease of the term before might hold", took)
		}
		if _, there := f.raft.State().Nodes["n4"]; there {
			t.Error("it is registered yet")
		}
		if err := f.RemoveNode(t.Context(), "n4", api.RemoveRequest{Force: true}); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("one that is not registered: %v", err)
		}
	})
}

func TestTheEndOfALeaseClosesNoProxyThatHung(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.routed(t)
		term := f.lead()
		beat := peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: 1, Started: time.Now(),
			Proxies: map[string]topology.Proxy{"main": {Epoch: 1, Hung: true}}}
		if _, err := f.SubmitReport(context.Background(), beat); err != nil {
			t.Fatal(err)
		}
		over := func() bool {
			return term.Evidence.Proxies("main", f.raft.State(), f.Ports.Clock().Boot)[2].LeaseExpired
		}
		var refused *api.RefusedError
		if err := f.ConfirmFenced(context.Background(), "n3"); !errors.As(err, &refused) {
			t.Errorf("while it still reports: %v", err)
		}
		<-time.After(time.Minute)
		if over() {
			t.Error("a silent sidecar is believed to have closed a proxy that did not answer it")
		}
		if err := f.ConfirmFenced(context.Background(), "n9"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("one that nobody knows: %v", err)
		}
		if err := f.ConfirmFenced(context.Background(), "n3"); err != nil || !over() {
			t.Errorf("an operator's word does not count: %v", err)
		}
		beat.Seq, beat.Proxies = 2, map[string]topology.Proxy{"main": {Epoch: 1, Hung: true}}
		if _, err := f.SubmitReport(context.Background(), beat); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if over() {
			t.Error("the node still counts as fenced after a new report")
		}
		beat.Seq, beat.Proxies = 3, map[string]topology.Proxy{"main": {Epoch: 1}}
		if _, err := f.SubmitReport(context.Background(), beat); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if !over() {
			t.Error("a proxy that answered is waited for after its lease")
		}
	})
}

func TestTwoVotersCanSwapTheirAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		swapped := map[string]string{"n2": "n3", "n3": "n2"}
		for name := range swapped {
			f.raft.MustApply(t, ledger.Command{RegisterNode: &ledger.RegisterNode{Node: ledger.Node{Name: name,
				ID: name + "/a", API: name + ":1", Raft: name + ":2", Role: ledger.Joining}}})
		}
		term := f.lead()
		<-time.After(time.Minute)
		for name, host := range swapped {
			err := term.Admit(t.Context(), peer.Hello{Name: name, ID: name + "/a", API: host + ":1", Raft: host + ":2"})
			_, noLease := f.SubmitReport(t.Context(), peer.Report{Node: name, ID: name + "/a", API: host + ":1", Seq: 1,
				Started: time.Now()})
			if err != nil || noLease != nil {
				t.Errorf("%s: %v, %v", name, err, noLease)
			}
		}
	})
}
