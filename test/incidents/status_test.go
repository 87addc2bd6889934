package incidents

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// says waits until a command prints all of the words and has the given exit code.
func says(t *testing.T, ctx context.Context, f *fleet.Fleet, command string, want int, words ...string) {
	t.Helper()
	last := ""
	eventually(t, ctx, fmt.Sprintf("`remora %s` to say %q", command, words), func() (bool, string) {
		out, code := remora(t, ctx, f, strings.Fields(command)...)
		last = out
		return code == want && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(out, w) }),
			fmt.Sprintf("exit code %d: %s", code, out)
	})
	t.Logf("remora %s\n%s", command, last)
}

// Whenever clients cannot write, the status and its exit code show that. The status also says who
// must act.
func TestStatusIsHonest(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Nodes: 3,
		Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: true}}})
	primary, err := f.Primary(ctx)
	must(t, err)
	well := func() { says(t, ctx, f, "status -v", 0, "clients can write", "3 of 3 sidecars report") }
	well()

	must(t, primary.SetWritable(ctx, false))
	says(t, ctx, f, "status -v", 2, "NOBODY CAN WRITE", "someone must have set it read-only",
		"remora set-writable main")
	must(t, primary.SetWritable(ctx, true))
	well()

	replicas := slices.DeleteFunc(slices.Clone(f.DB.Servers), func(s *lab.Server) bool { return s == primary })
	slices.SortFunc(replicas, func(a, b *lab.Server) int { return strings.Compare(a.Addr, b.Addr) })
	for _, s := range replicas {
		must(t, s.StopReplication(ctx))
	}
	says(t, ctx, f, "status -v", 2, "NOBODY CAN WRITE", "stopped manually on "+replicas[0].Addr+" and "+replicas[1].Addr,
		"remora replica start "+replicas[0].Addr)
	for _, s := range replicas {
		must(t, s.StartReplication(ctx))
	}
	well()

	must(t, f.Proxies[2].Kill())
	says(t, ctx, f, "status -v", 2, "SOME CLIENTS CANNOT WRITE", "Start ProxySQL on node3")
	must(t, f.Proxies[2].Start(ctx))
	well()

	says(t, ctx, f, "downtime begin main "+replicas[0].Addr+" --reason disks", 0, "no new reads")
	says(t, ctx, f, "status main", 0, "Downtime", "disks")
	says(t, ctx, f, "downtime end main "+replicas[0].Addr, 0)
	must(t, primary.Kill())
	says(t, ctx, f, "status -v", 0, "clients can write", "Blocked", "automatic failover is blocked until", "Last")
	says(t, ctx, f, "recoveries main-", 0, "Failover of main", "no acknowledged transaction",
		"is down. After you start it",
		"remora ack main")

	for _, p := range f.Sidecars[1:] {
		must(t, p.Kill())
	}
	says(t, ctx, f, "status -v", 2, "Only 1 of 3 sidecars is running, but the quorum is 2.",
		"Start the sidecar on node2 and node3.",
		"running, no leader", "no response: connection refused", "writes closed")
	says(t, ctx, f, "recoveries", 0, "failover")
	says(t, ctx, f, "topology", 0, "shows only what node1 sees")
}

// Remora cannot log in to any server: clients may still write, and nobody would fail over.
func TestStatusTellsThatRemoraIsLockedOut(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{})
	for _, s := range f.DB.Servers {
		if s.Flavor() == lab.MySQL {
			must(t, s.Exec(ctx, "SET GLOBAL super_read_only=0"))
		}
		must(t, s.Exec(ctx, "SET sql_log_bin=0", "ALTER USER '"+lab.RemoraUser.Name+"'@'%' IDENTIFIED BY 'another'"))
	}
	says(t, ctx, f, "status -v", 0, "clients can write") // by the connections that it has
	must(t, f.Sidecars[0].Restart(ctx))
	says(t, ctx, f, "status -v", 2, "CANNOT TELL WHETHER CLIENTS CAN WRITE", "Fix Remora's account")
}
