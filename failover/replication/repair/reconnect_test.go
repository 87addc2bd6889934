package repair_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// connectingFor returns a cluster whose replica c has been connecting for some time.
func connectingFor(d time.Duration, opts ...scene.Option) *scene.Builder {
	opts = append([]scene.Option{scene.Threads(topology.ThreadConnecting, topology.ThreadYes)}, opts...)
	b := scene.Primary("a").Replica("b").Replica("c", opts...)
	for _, f := range explain.Examine(b.Assessed()).Findings {
		b.Noticed(f.Problem(), "c", d)
	}
	return b
}

func TestAReplicaThatKeepsConnectingIsRestarted(t *testing.T) {
	const long = 4 * time.Second
	step := model.Step{
		Kind: model.StartReplica, Target: scene.At("c"), Source: scene.At("a"),
		ChannelOptions: model.ChannelOptions{Reconnect: true},
	}
	errno := func(n int) scene.Option {
		return scene.With(func(st *topology.State) { st.Sources[0].IOErrno, st.Sources[0].IOError = n, "cannot connect" })
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want bool
	}{
		"to the primary":             {connectingFor(long), true},
		"to an intermediate primary": {connectingFor(long, scene.Under("b")), true},
		"on MySQL, with semi-sync":   {connectingFor(long, errno(2003)).OnMySQL().SemiSync(1), true},
		"after many attempts": {withAttempts(connectingFor(long), step, 9, 5*time.Minute, 20*time.Second, "failed"),
			true},
		"soon after an attempt":     {withAttempts(connectingFor(long), step, 3, time.Minute, 5*time.Second, ""), false},
		"for a moment":              {connectingFor(time.Second), false},
		"with a wrong password":     {connectingFor(long, errno(topology.AccessDenied)), false},
		"to a dead source":          {connectingFor(long).Kill("a"), false},
		"with foreign transactions": {connectingFor(long, scene.Under("b"), scene.Has("0-9-110", "0-1-100")), false},
		"with a stopped applier": {connectingFor(long, scene.Threads(topology.ThreadConnecting, topology.ThreadNo)),
			false},
		"in a downtime": {connectingFor(long).Downtime("c"), false},
	} {
		c := tt.b.Assessed()
		isDue := func(s model.Step) bool { return s.Reconnect && repair.Due(c, s) }
		if steps := repair.Repairs(c); slices.ContainsFunc(steps, isDue) != tt.want {
			t.Errorf("%s: the repairs are %v", name, steps)
		}
	}
}

func TestASilentReplicaIsReconnected(t *testing.T) {
	silent := func(d time.Duration, opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", append(opts, scene.Silent(d))...)
	}
	waiting := func(b *scene.Builder) *scene.Builder {
		return b.SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.Waiting, s.Stalled = 1, topology.Duration(time.Second)
		})
	}
	with := func(change func(*topology.Source)) *scene.Builder {
		return silent(time.Minute, scene.With(func(st *topology.State) { change(&st.Sources[0]) }))
	}
	both := func() *scene.Builder {
		return waiting(scene.Primary("a").Replica("b", scene.Silent(3*time.Second)).Replica("c", scene.Silent(3*time.Second)))
	}
	tried := func(b *scene.Builder, name string, count int, ago time.Duration) *scene.Builder {
		return withAttempts(b, model.Step{Kind: model.StartReplica, Target: scene.At(name), Source: scene.At("a"),
			ChannelOptions: model.ChannelOptions{Reconnect: true}}, count, time.Minute, ago, "")
	}
	sameID := func(st *topology.State) { st.ServerID = 7 }
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"for 5 s":                               {silent(5 * time.Second), "c"},
		"for 2 s":                               {silent(2 * time.Second), ""},
		"for 2 s while commits wait":            {waiting(silent(2 * time.Second)), "c"},
		"one at a time":                         {both(), "b"},
		"then the next one":                     {tried(both(), "b", 1, 3*time.Second), "c"},
		"the wait doubles":                      {tried(waiting(silent(30*time.Second)), "c", 4, 30*time.Second), ""},
		"and ends":                              {tried(waiting(silent(32*time.Second)), "c", 4, 32*time.Second), "c"},
		"the source sends no heartbeats":        {with(func(x *topology.Source) { x.HeartbeatPeriod = 0 }), ""},
		"a transaction is arriving":             {with(func(x *topology.Source) { x.PartialTransaction = true }), ""},
		"a transaction is arriving on MariaDB":  {with(func(x *topology.Source) { x.UnappliedBytes = 100 }), ""},
		"its relay log may be full":             {silent(time.Minute, scene.Has("0-1-100", "0-1-60")), ""},
		"a restart could discard the relay log": {with(func(x *topology.Source) { x.SQL = topology.ThreadNo }), ""},
		"it would disconnect the other replica": {silent(time.Minute).Change("b", sameID).Change("c", sameID), ""},
		"the source is down":                    {silent(time.Minute).Kill("a"), ""},
		"the source shuts down":                 {silent(time.Minute).With(func(x *model.Input) { x.Shutdown = &model.Shutdown{} }), ""},
		"the replica is in downtime":            {silent(time.Minute).Downtime("c"), ""},
		"the policy forbids it":                 {silent(time.Minute).Repair(func(r *policy.Repair) { r.BrokenReplication = false }), ""},
	} {
		c, got := tt.b.Assessed(), ""
		for _, step := range repair.Repairs(c) {
			if step.Reconnect && repair.Due(c, step) {
				got += step.Target.Host()
			}
		}
		if got != tt.want {
			t.Errorf("%s: reconnects %q, expected %q", name, got, tt.want)
		}
	}
}

func TestOnlyFailedSavesUseUpTheAttempts(t *testing.T) {
	save := model.Step{Kind: model.SaveErrant, Target: scene.At("c")}
	for failure, isDue := range map[string]bool{"": true, "the disk is full": false} {
		c := withAttempts(scene.Three(), save, 9, 5*time.Minute, 20*time.Second, failure).Assessed()
		if repair.Due(c, save) != isDue || repair.IsExhausted(c, save) == isDue {
			t.Errorf("after the error %q, a save is due: %t", failure, !isDue)
		}
	}
}
