package decision

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// connectingFor returns a cluster whose replica c has been connecting for some time.
func connectingFor(d time.Duration, opts ...option) *build {
	opts = append([]option{threads(topology.ThreadConnecting, topology.ThreadYes)}, opts...)
	b := primary("a").replica("b").replica("c", opts...)
	for _, f := range Examine(b.assessed()).Findings {
		b.noticed(f.Problem(), "c", d)
	}
	return b
}

func TestAReplicaThatKeepsConnectingIsRestarted(t *testing.T) {
	const long, step = 4 * time.Second, "reconnect c:3306 to a:3306"
	errno := func(n int) option {
		return with(func(st *topology.State) { st.Sources[0].IOErrno, st.Sources[0].IOError = n, "cannot connect" })
	}
	for name, tt := range map[string]struct {
		b    *build
		want bool
	}{
		"to the primary":             {connectingFor(long), true},
		"to an intermediate primary": {connectingFor(long, under("b")), true},
		"on MySQL, with semi-sync":   {connectingFor(long, errno(2003)).onMySQL().semiSync(1), true},
		"after many attempts":        {connectingFor(long).tried(step, 9, 5*time.Minute, 20*time.Second, "failed"), true},
		"soon after an attempt":      {connectingFor(long).tried(step, 3, time.Minute, 5*time.Second, ""), false},
		"for a moment":               {connectingFor(time.Second), false},
		"with a wrong password":      {connectingFor(long, errno(topology.AccessDenied)), false},
		"to a dead source":           {connectingFor(long).kill("a"), false},
		"with foreign transactions":  {connectingFor(long, under("b"), has("0-9-110", "0-1-100")), false},
		"with a stopped applier":     {connectingFor(long, threads(topology.ThreadConnecting, topology.ThreadNo)), false},
		"in a downtime":              {connectingFor(long).downtime("c"), false},
	} {
		c := tt.b.assessed()
		isDue := func(s failover.Step) bool { return s.Reconnect && repair.Due(c, s) }
		if steps := repair.Repairs(c); slices.ContainsFunc(steps, isDue) != tt.want {
			t.Errorf("%s: the repairs are %v", name, steps)
		}
	}
}
