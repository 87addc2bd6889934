package fleet_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// instances waits until the cluster has the given number of servers, all readable, and no
// findings.
func instances(t *testing.T, ctx context.Context, f *fleet.Fleet, want int) {
	t.Helper()
	eventually(t, ctx, fmt.Sprintf("%d servers and no finding", want), func() (bool, string) {
		c, err := state(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		read := 0
		for _, i := range c.Servers {
			if i.Reach == "up" {
				read++
			}
		}
		return len(c.Servers) == want && read == want &&
			len(c.Findings) == 0, fmt.Sprintf("%+v; %v", c.Servers, c.Findings)
	})
}

// The address of a dead replica belonged to a new server of another application, and
// Remora closed that.
func TestAServerOfAnotherApplicationIsLeftAlone(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Topology: lab.Spec{Servers: 3}})
	instances(t, ctx, f, 3)
	s := f.DB.Servers[2]
	eventually(t, ctx, "its identity in the ledger", func() (bool, string) {
		record := snapshot(t, ctx, f).Records.Of(topology.Addr(s.Addr))
		return !record.Identity.IsZero(), fmt.Sprintf("%+v", record)
	})
	must(t, s.Renew(ctx))
	must(t, s.SetWritable(ctx, true))
	must(t, s.Exec(ctx, "CREATE DATABASE payroll"))
	found(t, ctx, f, "ServerReplaced", s.Addr)
	if closed, err := s.Closed(ctx); err != nil || closed {
		t.Errorf("Remora closed it: %t, %v", closed, err)
	}
	if r, err := s.Replica(ctx); err != nil || r != nil {
		t.Errorf("Remora made it a replica: %+v, %v", r, err)
	}
	c, err := state(ctx, f)
	must(t, err)
	if slices.ContainsFunc(c.Findings, func(f model.Finding) bool { return f.Code == "TwoWriters" }) {
		t.Errorf("%v", c.Findings)
	}
}
