package incidents

import (
	"context"
	"strings"
	"testing"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// follows waits until a replica replicates and has no findings.
func follows(t *testing.T, ctx context.Context, f *fleet.Fleet, s *lab.Server) {
	t.Helper()
	eventually(t, ctx, s.Name+" to follow the primary", func() (bool, string) {
		c, err := status(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		for _, x := range c.Findings {
			if string(x.Instance) == s.Addr {
				return false, x.Sentence
			}
		}
		return true, ""
	})
	must(t, s.Replicating(ctx))
}

// ANALYZE TABLE is logged on a replica as a transaction of its own. It changes no row.
func TestAnAnalyzeOnAReplicaIsTakenBack(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{})
	replica := f.DB.Replicas()[0]
	if replica.Flavor() == lab.MySQL { // which logs it only where an administrator may write
		must(t, replica.Exec(ctx, "SET GLOBAL super_read_only=0", "ANALYZE TABLE lab.writes", "SET GLOBAL super_read_only=1"))
	} else {
		must(t, replica.Exec(ctx, "ANALYZE TABLE lab.writes"))
	}
	finds(t, ctx, f, "ErrantGTIDStructureWarning", replica.Addr)
	must(t, f.Discard(ctx, replica))
	follows(t, ctx, f, replica)
}

// Without gtid_strict_mode (MariaDB's default), replication continues after an errant transaction.
// Its sequence number then no longer shows how many there are.
func TestATransactionOfAReplicaIsTakenBackWhenThePrimaryHasWrittenOn(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{
		Topology: lab.Spec{Server: lab.ServerOptions{Flavor: lab.MariaDB, ExtraArgs: []string{"--gtid-strict-mode=0"}}}})
	primary, replica := f.DB.Primary(), f.DB.Replicas()[0]
	must(t, replica.Exec(ctx, "INSERT INTO lab.writes VALUES (77, 1)"))
	write := func() {
		must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)", "INSERT INTO lab.writes VALUES (1, 2)",
			"INSERT INTO lab.writes VALUES (1, 3)"))
		must(t, f.CaughtUp(ctx))
	}
	write()
	eventually(t, ctx, "the transaction to be saved", func() (bool, string) {
		found := finds(t, ctx, f, "ErrantGTIDStructureWarning", replica.Addr).Sentence
		return strings.Contains(found, "has 1 transaction") && strings.Contains(found, "they are saved as SQL"), found
	})
	must(t, f.Discard(ctx, replica))
	follows(t, ctx, f, replica)
	row, err := replica.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=77")
	must(t, err)
	if row["n"] != "0" {
		t.Error("the replica still has the row that it alone had")
	}
}
