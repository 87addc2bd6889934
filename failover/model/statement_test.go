package model_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestWritesThroughProxies(t *testing.T) {
	one := []string{"n"}
	for _, tt := range []struct {
		primary model.Possible
		paths   model.ProxyPaths
		want    model.Possible
	}{
		{model.WritesPossible, model.ProxyPaths{Open: one}, model.WritesPossible},
		{model.WritesPossible, model.ProxyPaths{Open: one, Unknown: one}, model.WritesUnknown},
		{model.WritesPossible, model.ProxyPaths{Open: one, Blocked: one}, model.WritesPartly},
		{model.WritesPossible, model.ProxyPaths{Blocked: one, Unknown: one}, model.WritesPartly},
		{model.WritesUnknown, model.ProxyPaths{Blocked: one}, model.WritesImpossible},
		{model.WritesUnknown, model.ProxyPaths{Open: one}, model.WritesUnknown},
		{model.WritesImpossible, model.ProxyPaths{Open: one, Blocked: one}, model.WritesImpossible},
	} {
		if got := (model.Writes{Possible: tt.primary}).Through(tt.paths).Possible; got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestOnlyARecentCommitProvesThatClientsCanWrite(t *testing.T) {
	for want, w := range map[string]model.Writes{
		"":                                 {CommittedAt: scene.Noon.Add(-5 * time.Second)},
		"no recent commit seen":            {CommittedAt: scene.Noon.Add(-6 * time.Second)},
		"not confirmed for 1 silent agent": {CommittedAt: scene.Noon, SilentAgents: 1},
	} {
		w.Possible = model.WritesPossible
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
		var seen model.SeenCommits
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
	reads := func(first, count uint64, seconds time.Duration) model.Reads {
		all := model.Reads{}
		for n := range count {
			all[first+n] = seconds * time.Second
		}
		return all
	}
	for name, tt := range map[string]struct {
		before, after model.Reads
		want          bool
	}{
		"the sessions have begun their next reads": {reads(1, 20, 9), reads(1, 20, 1), true},
		"sessions pile up behind a hung disk":      {reads(1, 20, 9), reads(1, 40, 10), false},
		"clients give up and connect again":        {reads(1, 20, 9), reads(21, 20, 1), false},
		"a few reports run":                        {reads(1, 4, 9), reads(1, 4, 1), false},
	} {
		var p model.ReadProgress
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
	possible := model.Recovery{Outcome: model.Succeeded, Intent: model.Intent{Kind: model.KindFailover},
		Lost: []model.LostPart{{Precision: model.LossPossible}}}
	if got := possible.Notice("main").Certainty; !possible.NeedsReview() || got != model.CertaintyPossible {
		t.Errorf("before the comparison the loss is %q", got)
	}
	if none := possible.WithLoss(nil, true); none.NeedsReview() {
		t.Error("a possible loss remains after a comparison that found nothing")
	}
	possible.Acknowledged = new(model.Acknowledgement)
	known := possible.WithLoss([]model.LostPart{{Set: gtid.MustParse("0-1-2"), Precision: model.LossExact}}, true)
	if got := known.Notice("main").Certainty; !known.NeedsReview() || got != model.CertaintyKnown {
		t.Errorf("after the comparison the loss is %q, and needs a review: %t", got, known.NeedsReview())
	}
}
