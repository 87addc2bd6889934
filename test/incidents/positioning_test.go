package incidents

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// vitessio/vitess#19261: one replica positions by file and offset, the others by
// GTID, and the primary dies.
func TestAReplicaWithoutGTIDDoesNotBlockAFailover(t *testing.T) {
	for _, c := range []struct {
		name            string
		semiSync, alone bool // alone: it is the only one that received the last writes
	}{
		{"async", false, false}, {"semi-sync", true, false}, {"it alone acknowledged", true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			topology := lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: c.semiSync}}
			ctx, f := replay(t, complete, fleet.Options{Topology: topology})
			byGTID, byFile := f.DB.Servers[1], f.DB.Servers[2]
			change := "CHANGE MASTER TO MASTER_USE_GTID=no"
			if byFile.Flavor() == lab.MySQL {
				change = "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=0"
			}
			must(t, byFile.StopReplication(ctx))
			must(t, byFile.Exec(ctx, change))
			must(t, byFile.StartReplication(ctx))
			must(t, byFile.Replicating(ctx))
			load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 10 * time.Millisecond})
			must(t, err)
			finds(t, ctx, f, "NoFailoverSupportStructureWarning", byFile.Addr)
			if c.alone {
				must(t, byGTID.StopReceiver(ctx))
				_, err = load.AwaitWrites(ctx, time.Now())
				must(t, err)
			}
			recovers(t, ctx, f, load, (*lab.Server).Kill, nothing)
		})
	}
}
