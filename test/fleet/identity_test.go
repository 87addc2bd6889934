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

// calledLocalhost restarts a server that reports another name from now on.
func calledLocalhost(t *testing.T, ctx context.Context, s *lab.Server) {
	t.Helper()
	must(t, s.Kill())
	s.SetArgs("--report-host=localhost")
	must(t, s.Start(ctx))
	must(t, s.StartReplication(ctx))
	must(t, s.Replicating(ctx))
}

// servers waits until the cluster has the given number of servers, all readable, and no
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

// Remora mistook the new name for another server, and fenced its own new primary.
func TestAReplicaWithAnotherNameBecomesPrimary(t *testing.T) {
	ctx, f := replay(t, fleet.Options{})
	calledLocalhost(t, ctx, f.DB.Servers[1])
	instances(t, ctx, f, 2)
	if out, code := remora(t, ctx, f, "", "switchover", fleet.Cluster, "--to", f.DB.Servers[1].Addr).all(); code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	clientsWrite(t, ctx, f)
	instances(t, ctx, f, 2)
	if closed, err := f.DB.Servers[1].Closed(ctx); err != nil || closed {
		t.Errorf("the new primary is read-only: %t, %v", closed, err)
	}
}

// The primary itself has a new name. It is neither fenced nor replaced.
func TestAPrimaryWithAnotherNameStaysPrimary(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Policy: "repair: {read_only_primary: restarted}\nfailover: manual"})
	s := f.DB.Servers[0]
	must(t, s.Kill())
	s.SetArgs("--report-host=localhost")
	must(t, s.Start(ctx))
	clientsWrite(t, ctx, f)
	instances(t, ctx, f, 2)
}

// A replica's source was resolved by its name alone.
func TestAReplicaThatNamesItsSourceOtherwiseIsPromoted(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{})
	s := f.DB.Servers[1]
	must(t, s.StopReplication(ctx))
	change := "CHANGE MASTER TO MASTER_HOST='localhost'"
	if s.Flavor() == lab.MySQL {
		change = "CHANGE REPLICATION SOURCE TO SOURCE_HOST='localhost'"
	}
	must(t, s.Exec(ctx, change))
	must(t, s.StartReplication(ctx))
	must(t, s.Replicating(ctx))
	instances(t, ctx, f, 2)
	for _, sidecar := range f.Sidecars { // nobody remembers the dead primary's last reading
		must(t, sidecar.Kill())
	}
	must(t, f.DB.Primary().Kill())
	for _, sidecar := range f.Sidecars {
		must(t, sidecar.Start(ctx))
	}
	clientsWrite(t, ctx, f)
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
