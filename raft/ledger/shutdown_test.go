package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestAShutdownFencesUntilThePrimaryIsBackOrReplaced(t *testing.T) {
	announced := &NoteShutdown{Cluster: "main", Server: a, Shutdown: &model.Shutdown{IsAnnounced: true}}
	harmless := &NoteShutdown{Cluster: "main", Server: a,
		Shutdown: &model.Shutdown{IsAnnounced: true, Outcome: model.ShutdownHarmless}}
	back := &NoteShutdown{Cluster: "main", Server: a}
	type step struct {
		command any
		want    topology.Mode
	}
	for name, steps := range map[string][]step{
		"it returns": {{announced, topology.Fenced}, {harmless, topology.Fenced}, {back, topology.Open}},
		"a suspicion fences nothing": {{&NoteShutdown{Cluster: "main", Server: a, Shutdown: &model.Shutdown{}}, topology.Open},
			{back, topology.Open}},
		"a new reader": {{announced, topology.Fenced},
			{&SetRoute{Cluster: "main", Expect: 10, Writer: a, Readers: readers(b)}, topology.Fenced}},
		"a failover": {{announced, topology.Fenced}, {begin("f", model.KindFailover, 10), topology.Fenced},
			{&CommitRoute{Cluster: "main", IntentID: "f", Writer: b, Readers: readers(c)}, topology.Open}},
		"a switchover is rolled back": {{begin("s", model.KindSwitchover, 10), topology.Paused}, {announced, topology.Fenced},
			{&Conclude{Cluster: "main", IntentID: "s", Outcome: model.RolledBack}, topology.Fenced}, {back, topology.Open}},
	} {
		bk := routed(t)
		for n, x := range steps {
			before := bk.main().Desired()
			bk.must(x.command)
			now := bk.main().Desired()
			if now.Mode != x.want || now.Epoch < before.Epoch || (now.Mode != before.Mode && now.Epoch == before.Epoch) {
				t.Errorf("%s, step %d: from %s at %d to %s at %d", name, n, before.Mode, before.Epoch, now.Mode, now.Epoch)
			}
		}
	}
}
