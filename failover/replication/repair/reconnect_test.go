package repair_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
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
