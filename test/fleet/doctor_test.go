package fleet_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// labSettings are the expected warnings of the doctor for every lab fleet. The servers are small
// and do not start replication automatically, and the accounts and proxies are set up for tests.
var labSettings = []string{"replica_start", "proxy_hold_time", "proxy_pools"}

// TestAFleetIsWell runs the doctor on a fleet that is healthy except for the lab's settings. Then
// it misconfigures a server and a proxy, which --fix repairs.
func TestAFleetIsWell(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	f, err := fleet.Start(ctx, newLab(t, lab.Options{Logf: t.Logf}),
		fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}}})
	must(t, err)
	var r diagnostics.Report
	var code int
	eventually(t, ctx, "a fleet that is well", func() (bool, string) { // semi-sync is still being set up
		r, code = examined(t, ctx, f)
		i := slices.IndexFunc(r.Findings, func(x diagnostics.Finding) bool {
			return x.Severity != diagnostics.Hint && !slices.Contains(labSettings, x.Check)
		})
		if i < 0 {
			return true, ""
		}
		return false, fmt.Sprintf("%+v", r.Findings[i])
	})
	if r.Servers != 3 || r.Sidecars != 3 {
		t.Errorf("%d servers and %d sidecars were examined", r.Servers, r.Sidecars)
	}
	if code != 2 { // of a proxy's hold time: the lab has ProxySQL's own
		t.Errorf("exit code %d", code)
	}

	replica := f.DB.Replicas()[0]
	must(t, replica.Exec(ctx, "SET GLOBAL sync_binlog=0"))
	if r, code = examined(t, ctx, f); code != 2 || !saysOf(r, "durability", replica.Addr) ||
		!saysOf(r, "proxy_hold_time", "node3's proxy") {
		t.Fatalf("exit code %d, %+v", code, r.Findings)
	}
	if r, _ = examined(t, ctx, f, "--fix", "--yes"); saysOf(r, "durability", replica.Addr) ||
		saysOf(r, "proxy_hold_time", "") || saysOf(r, "appliers", "") {
		t.Errorf("after --fix: %+v", r.Findings)
	}
	row, err := replica.Row(ctx, "SELECT @@sync_binlog AS n")
	must(t, err)
	if row["n"] != "1" {
		t.Errorf("after --fix sync_binlog is %s", row["n"])
	}

	// A process that hangs is reported in time, in one line. The rest of the report is complete.
	must(t, replica.Freeze())
	began := time.Now()
	r, _ = examined(t, ctx, f)
	suite.Within(t, "the doctor", time.Since(began), 30*time.Second)
	if !saysOf(r, "server_unreadable", replica.Addr) {
		t.Errorf("with a frozen server: %+v", r.Findings)
	}
	must(t, replica.Thaw())
}

// examined runs the command at the last node, which need not lead.
func examined(t *testing.T, ctx context.Context, f *fleet.Fleet, args ...string) (r diagnostics.Report, code int) {
	t.Helper()
	o := remora(t, ctx, f, "", append([]string{"doctor", fleet.Cluster, "--json", "--node", f.APIs[2]}, args...)...)
	if err := json.Unmarshal([]byte(o.stdout), &r); err != nil {
		t.Fatalf("%v: %v; %s %s", args, err, o.stdout, o.stderr)
	}
	var lines strings.Builder
	for _, x := range r.Findings {
		fmt.Fprintf(&lines, "\n%s %s %s: %s", x.Severity, x.Location, x.Check, x.Message)
	}
	t.Logf("doctor %v exits with %d:%s", args, o.code, lines.String())
	return r, o.code
}

func saysOf(r diagnostics.Report, check, where string) bool {
	return slices.ContainsFunc(r.Findings, func(x diagnostics.Finding) bool {
		return x.Check == check && (where == "" || x.Location == where)
	})
}
