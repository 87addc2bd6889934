package fleet_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// undisturbed fails if the primary of the second cluster accepts no writes or has a different
// source.
func undisturbed(t *testing.T, ctx context.Context, f *fleet.Fleet, s *lab.Server) {
	t.Helper()
	if closed, err := s.Closed(ctx); err != nil || closed {
		t.Errorf("%s is read-only: %t, %v", s.Name, closed, err)
	}
	if r, err := s.Replica(ctx); err != nil || r == nil || r.SourcePort != f.DB.Primary().Port {
		t.Errorf("%s replicates from %+v, %v", s.Name, r, err)
	}
}

// signal18/replication-manager#565: the primary of a second cluster replicates from the first one.
// A switchover there sets it read-only.
func TestThePrimaryOfAnotherClusterIsLeftAlone(t *testing.T) {
	for _, known := range []bool{true, false} {
		t.Run(fmt.Sprint("known to Remora ", known), func(t *testing.T) {
			opts, spec := fleet.Options{Policy: "anti_flap: 0s"}, lab.Spec{Servers: 2}
			if known {
				opts.Second = &spec
			}
			ctx, f := longReplay(t, opts)
			other := f.Second
			if known {
				eventually(t, ctx, "the second cluster to be routed", func() (bool, string) {
					c, err := stateOf(ctx, f, fleet.SecondCluster)
					return err == nil && string(c.Primary) == other.Primary().Addr && c.Mode == "open", fmt.Sprint(c.Message, err)
				})
			} else {
				var err error
				other, err = f.StartDownstreamCluster(ctx, spec)
				must(t, err)
				found(t, ctx, f, "ReplicaIsWritable", other.Primary().Addr)
			}
			undisturbed(t, ctx, f, other.Primary())
			switchTo(t, ctx, f, f.DB.Servers[1])
			must(t, f.DB.Servers[1].Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
			eventually(t, ctx, "the second cluster to receive from the first", func() (bool, string) {
				row, err := other.Servers[1].Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=1")
				return err == nil && row["n"] == "1", fmt.Sprint(row, err)
			})
			undisturbed(t, ctx, f, other.Primary())
			must(t, f.DB.Servers[1].Kill())
			clientsWrite(t, ctx, f)
			undisturbed(t, ctx, f, other.Primary())
			must(t, other.Primary().Exec(ctx, "INSERT INTO lab.writes VALUES (2, 1)"))
		})
	}
}
