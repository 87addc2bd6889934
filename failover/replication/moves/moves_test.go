package moves_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

// movesOf reads "c>b, stop c".
func movesOf(text string) (list []model.Move) {
	for one := range strings.SplitSeq(text, ", ") {
		if replica, source, ok := strings.Cut(one, ">"); ok {
			list = append(list, model.Move{Server: scene.At(replica), Action: model.MoveRelocate,
				Source: scene.At(source)})
			continue
		}
		action, name, _ := strings.Cut(one, " ")
		list = append(list, model.Move{Server: scene.At(name), Action: model.MoveAction(action)})
	}
	return list
}

func TestMovesHaveStepsOrARefusal(t *testing.T) {
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadNo)
	star := func(b ...scene.Option) *scene.Builder { return scene.Primary("a").Replica("b", b...).Replica("c") }
	chain := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c", scene.Under("b")) }
	observed := star()
	observed.Case.Observed = true
	for name, c := range map[string]struct {
		b           *scene.Builder
		moves, want string // want: the steps, or the rule of the refusal
	}{
		"down: the source must catch up":  {star(), "c>b", "stop_replica c, catch_up b, repoint c"},
		"up: the source has everything":   {chain(), "c>a", "repoint c"},
		"already there":                   {chain(), "c>b", ""},
		"acknowledged transactions stay":  {star().SemiSync(1), "c>b", "apply_relay_log c, catch_up b, repoint c"},
		"exchange a replica and a source": {chain(), "c>a, b>c", "repoint c, stop_replica b, catch_up c, repoint b"},
		"stop":                            {star(), "stop c", "stop_replica c"},
		"stop: the last copy is in the relay log": {scene.Primary("a").Replica("b", stopped, scene.Has("0-1-7", "0-1-5")).
			Replica("c", scene.Has("0-1-5", "0-1-5")).SemiSync(1), "stop b", "catch_up c"},
		"start":  {star(stopped), "start b", "start_replica b"},
		"detach": {star(), "detach c", "stop_replica c, detach c"},
		"attach": {star().Orphan("d").Manual("d", model.MoveDetach, scene.At("a")),
			"attach d", "repoint d"},
		"attach, the old source is gone": {star().Orphan("d").Manual("d", model.MoveDetach, scene.At("x")),
			"attach d", "repoint d"},
		"attach an unknown orphan": {star().Orphan("d"), "attach d", "no_replica"},
		"detach a source":          {chain(), "detach b", "replicas"},
		"below itself":             {star(), "b>b", "cannot_follow"},
		"below its replica":        {chain(), "b>c", "cannot_follow"},
		"a cycle of two moves":     {star(), "c>b, b>c", "cannot_follow"},
		"the primary":              {star(), "a>b", "target"},
		"unknown source":           {star(), "c>x", "target"},
		"dead source":              {star().Kill("b"), "c>b", "stale"},
		"dead primary":             {star().Kill("a"), "c>b", "stale"},
		"stopped source":           {star(stopped), "c>b", "stopped"},
		"delayed source":           {star(scene.Delay(time.Hour)), "c>b", "delayed"},
		"lagging source":           {star(scene.Lag(time.Minute)), "c>b", "lag"},
		"newer source":             {star(scene.Version("11.4.2-MariaDB")), "c>b", "cannot_follow"},
		"source without a log": {star(scene.With(func(s *topology.State) { s.LogReplicaUpdates = false })),
			"c>b", "log_bin"},
		"source with errant transactions":  {star(scene.Has("0-1-100", "0-1-100,7-2-1")), "c>b", "errant"},
		"replica with errant transactions": {star(scene.Has("0-1-100", "0-1-100,7-2-1")), "b>c", "errant"},
		"purged transactions": {star().MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": "a:1-50"}).
			Purge("b", "a:1-90"), "c>b", "cannot_follow"},
		"a stopped relay log": {scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).
			Replica("c", stopped, scene.Has("0-1-100", "0-1-80")).SemiSync(1), "c>b", "catch_up b, catch_up b, repoint c"},
		"below the other primary": {scene.Primary("a", scene.Feeds("b")).Replica("b", scene.Lag(time.Hour)).Replica("c"),
			"c>b", "lag"},
		"detach a delayed replica":       {star(scene.Delay(time.Hour)), "detach b", "channels"},
		"detach prevents a failover":     {star().SemiSync(1), "detach c", "acknowledgements"},
		"the last acknowledger":          {star().SemiSync(1), "stop b, stop c", "acknowledgements"},
		"the other one is in a downtime": {star().SemiSync(1).Downtime("b"), "stop c", "acknowledgements"},
		"observe mode":                   {observed, "c>b", "observed"},
	} {
		t.Run(name, func(t *testing.T) {
			_, steps, refusal := moves.Plan(assess.Of(&c.b.Case), movesOf(c.moves))
			got := xslices.Join(steps, ", ", func(s model.Step) string { return string(s.Kind) + " " + s.Target.Host() })
			if refusal != nil {
				got = refusal.Rule
			}
			if got != c.want {
				t.Errorf("got %q (%v), want %q", got, refusal, c.want)
			}
		})
	}
}
