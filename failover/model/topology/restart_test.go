package topology_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestUnsyncedCommitsSurviveOnlyIfTheHostRefusedEveryProbe(t *testing.T) {
	const refused, timedOut = topology.Refused, topology.TimedOut
	for name, tt := range map[string]struct {
		probes   []topology.Reach
		interval time.Duration
		buffers  bool
		want     bool
	}{
		"a crash of the process":  {[]topology.Reach{refused, refused, refused}, 3 * time.Second, false, true},
		"with commits in memory":  {[]topology.Reach{refused}, time.Second, true, false},
		"a later power failure":   {[]topology.Reach{refused, timedOut, refused}, time.Second, false, false},
		"nobody has looked":       {nil, time.Second, false, false},
		"time for a host to boot": {[]topology.Reach{refused, refused}, time.Minute, false, false},
	} {
		var h topology.History
		at := time.Unix(1000, 0)
		h.Note(&topology.State{Boot: "1", BuffersCommits: tt.buffers}, at)
		for _, reach := range tt.probes {
			at = at.Add(tt.interval)
			h.NoteReach(&topology.View{Reach: reach, At: at, IsPortClosed: reach == refused})
		}
		h.Note(&topology.State{Boot: "2"}, at.Add(time.Second))
		if st := h.Note(&topology.State{Boot: "2"}, at.Add(time.Hour)); st.HasKeptCommitsOf("1") != tt.want {
			t.Errorf("%s: kept is %t", name, !tt.want)
		}
	}
}
