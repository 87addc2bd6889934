package incidents

import (
	"testing"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// An errant transaction is reverted, and the replica becomes the primary before the next write.
func TestAPromotionAfterADiscard(t *testing.T) {
	ctx, f := replay(t, always, fleet.Options{})
	old, next := f.DB.Servers[0], f.DB.Servers[1]
	must(t, old.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)", "INSERT INTO lab.writes VALUES (1, 2)"))
	must(t, f.DB.CaughtUp(ctx))
	own := []string{"INSERT INTO lab.writes VALUES (2, 1)"}
	if next.Flavor() == lab.MySQL { // it holds root as well
		own = []string{"SET GLOBAL super_read_only=0", own[0], "SET GLOBAL super_read_only=1"}
	}
	must(t, next.Exec(ctx, own...))
	finds(t, ctx, f, "ErrantGTIDStructureWarning", next.Addr)
	for _, args := range [][]string{
		{"rejoin", fleet.Cluster, next.Addr, "--discard", "--yes"},
		{"switchover", fleet.Cluster, "--to", next.Addr},
	} {
		eventually(t, ctx, args[0], func() (bool, string) {
			out, code := remora(t, ctx, f, args...)
			return code == 0, out
		})
	}
	must(t, next.Exec(ctx, "INSERT INTO lab.writes VALUES (3, 1)"))
	eventually(t, ctx, "the write of the new primary on the old one", func() (bool, string) {
		row, err := old.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=3")
		c, _ := status(ctx, f)
		return err == nil && row["n"] == "1", c.Sentence
	})
}
