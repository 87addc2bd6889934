package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A former primary has its own history. It must be able to replicate from the next primary, and to
// become the primary again.

// writing starts a load through the proxies.
func writing(t *testing.T, ctx context.Context, f *fleet.Fleet) *lab.Load {
	t.Helper()
	load, err := f.Load(ctx, lab.LoadOptions{Writers: 2, Pace: 10 * time.Millisecond})
	must(t, err)
	return load
}

// switchTo makes a server the primary, and waits until all others replicate from it.
func switchTo(t *testing.T, ctx context.Context, f *fleet.Fleet, s *lab.Server) {
	t.Helper()
	must(t, f.Converged(ctx))
	eventually(t, ctx, "the switchover to "+s.Name, func() (bool, string) {
		out, code := remora(t, ctx, f, "", "switchover", fleet.Cluster, "--to", s.Addr).all()
		if code != 0 && code != 3 { // 3: refused, as while a replica lags on a busy machine
			t.Fatalf("exit code %d: %s", code, out)
		}
		return code == 0, out
	})
	must(t, f.Converged(ctx))
}

// mariadb-operator/mariadb-operator#1821: the demoted primary has a row in mysql.gtid_slave_pos
// from an older role, whose number is higher than all of today's. It asks for what comes after
// that, and stops with error 1236.
func TestADemotedPrimaryWithAPositionOfAnOlderRole(t *testing.T) {
	if lab.DefaultFlavor() == lab.MySQL {
		t.Skip("MySQL has no such position")
	}
	for _, killed := range []bool{false, true} {
		t.Run(fmt.Sprint("killed ", killed), func(t *testing.T) {
			ctx, f := longReplay(t, fleet.Options{Policy: "anti_flap: 0s",
				Prepare: func(ctx context.Context, db *lab.Topology) error {
					old, replica := db.Servers[0], db.Servers[1]
					return errors.Join(
						replica.StopReplication(ctx),
						old.Exec(ctx, "SET GLOBAL gtid_slave_pos='0-99-3251727'", "RESET MASTER",
							"INSERT INTO lab.writes VALUES (900, 1)"),
						replica.Exec(ctx, "RESET MASTER", "SET GLOBAL gtid_slave_pos=''"),
						replica.StartReplication(ctx))
				}})
			old, next := f.DB.Servers[0], f.DB.Servers[1]
			load := writing(t, ctx, f)
			if killed {
				load.Stop()
				eventually(t, ctx, "the replica to have all rows", func() (bool, string) { // the position is not to be trusted here
					v, err := load.Verify(ctx, next.DB())
					return err == nil && len(v.Lost) == 0, fmt.Sprint(v, err)
				})
				must(t, old.Kill())
				clientsWrite(t, ctx, f)
				_, err := f.ReturnServer(ctx, old)
				must(t, err)
			} else {
				switchTo(t, ctx, f, next)
			}
			keptEverywhere(t, ctx, f, load)
		})
	}
}
