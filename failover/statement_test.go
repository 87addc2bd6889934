package failover_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestWritesThroughProxies(t *testing.T) {
	one := []string{"n"}
	for _, tt := range []struct {
		primary failover.Possible
		paths   failover.ProxyPaths
		want    failover.Possible
	}{
		{failover.WritesPossible, failover.ProxyPaths{Open: one}, failover.WritesPossible},
		{failover.WritesPossible, failover.ProxyPaths{Open: one, Unknown: one}, failover.WritesUnknown},
		{failover.WritesPossible, failover.ProxyPaths{Open: one, Closed: one}, failover.WritesPartly},
		{failover.WritesPossible, failover.ProxyPaths{Closed: one, Unknown: one}, failover.WritesPartly},
		{failover.WritesUnknown, failover.ProxyPaths{Closed: one}, failover.WritesImpossible},
		{failover.WritesUnknown, failover.ProxyPaths{Open: one}, failover.WritesUnknown},
		{failover.WritesImpossible, failover.ProxyPaths{Open: one, Closed: one}, failover.WritesImpossible},
	} {
		if got := (failover.Writes{Possible: tt.primary}).Through(tt.paths).Possible; got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestOnlyARecentCommitProvesThatClientsCanWrite(t *testing.T) {
	for want, w := range map[string]failover.Writes{
		"":                                 {CommittedAt: scene.Noon.Add(-5 * time.Second)},
		"no recent commit seen":            {CommittedAt: scene.Noon.Add(-6 * time.Second)},
		"not confirmed for 1 silent agent": {CommittedAt: scene.Noon, SilentAgents: 1},
	} {
		w.Possible = failover.WritesPossible
		if got := w.At(scene.Noon).Reservation(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhichReadingsShowACommit(t *testing.T) {
	grows := scene.Executed("0-1-9999")
	for name, tt := range map[string]struct {
		change func(*topology.State)
		want   bool
	}{
		"a new transaction":        {grows, true},
		"an idle primary":          {func(*topology.State) {}, false},
		"a replicated transaction": {func(st *topology.State) { grows(st); st.ReadOnly = true }, false},
	} {
		var seen failover.SeenCommits
		b := scene.Three()
		seen.Note(&b.Case.Snapshot, &b.Case.Heartbeats)
		primary := b.Change("a", tt.change).Inst("a")
		primary.ReadAt = primary.ReadAt.Add(time.Second)
		seen.Note(&b.Case.Snapshot, &b.Case.Heartbeats)
		if got := !seen.Last.IsZero(); got != tt.want {
			t.Errorf("%s: %+v", name, seen)
		}
	}
}

func TestAnOverloadNeedsReadsThatFinish(t *testing.T) {
	reads := func(first, count uint64, seconds time.Duration) failover.Reads {
		all := failover.Reads{}
		for n := range count {
			all[first+n] = seconds * time.Second
		}
		return all
	}
	for name, tt := range map[string]struct {
		before, after failover.Reads
		want          bool
	}{
		"the sessions have begun their next reads": {reads(1, 20, 9), reads(1, 20, 1), true},
		"sessions pile up behind a hung disk":      {reads(1, 20, 9), reads(1, 40, 10), false},
		"clients give up and connect again":        {reads(1, 20, 9), reads(21, 20, 1), false},
		"a few reports run":                        {reads(1, 4, 9), reads(1, 4, 1), false},
	} {
		var p failover.ReadProgress
		p.Note(tt.before, scene.Noon)
		if got := p.Note(tt.after, scene.Noon.Add(time.Second)); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
		if p.Note(tt.after, scene.Noon.Add(20*time.Second)) {
			t.Errorf("%s: the overload remains, although no read finishes any more", name)
		}
	}
}

func TestAnAcknowledgementDoesNotHideALossThatIsFoundLater(t *testing.T) {
	possible := failover.Recovery{Outcome: failover.Succeeded, Intent: failover.Intent{Kind: failover.KindFailover},
		Lost: []failover.LostPart{{Precision: failover.LossPossible}}}
	if got := possible.Notice("main").Certainty; !possible.NeedsReview() || got != failover.CertaintyPossible {
		t.Errorf("before the comparison the loss is %q", got)
	}
	if none := possible.WithLoss(nil, true); none.NeedsReview() {
		t.Error("a possible loss remains after a comparison that found nothing")
	}
	possible.Acknowledged = new(failover.Acknowledgement)
	known := possible.WithLoss([]failover.LostPart{{Set: gtid.MustParse("0-1-2"), Precision: failover.LossExact}}, true)
	if got := known.Notice("main").Certainty; !known.NeedsReview() || got != failover.CertaintyKnown {
		t.Errorf("after the comparison the loss is %q, and needs a review: %t", got, known.NeedsReview())
	}
}
