package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/lab"
)

// patience is the time limit for a fleet to become healthy, even on a busy host.
const patience = 2 * time.Minute

// recently is the maximum age of the last heartbeat of a running sidecar.
const recently = time.Second

// Converged waits until the fleet is healthy: a leader, an open writer, every running server a
// replica of it with both threads, no open recovery, and every proxy of a running sidecar at the
// newest epoch.
func (f *Fleet) Converged(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := lab.Eventually(ctx, "the fleet is well", 20*time.Millisecond, func() (bool, string) {
		s, err := f.Status(ctx)
		if !slices.ContainsFunc(f.Sidecars, (*lab.Process).Running) {
			cancel() // waiting would not help
		}
		if err != nil {
			return false, err.Error()
		}
		state := f.unwell(s)
		return state == "", state
	})
	if err != nil {
		var logs strings.Builder
		for _, p := range f.Sidecars {
			logs.WriteString("\n" + p.LogTail(15))
		}
		return fmt.Errorf("%w%s", err, logs.String())
	}
	return nil
}

// unwell describes what is still wrong; empty if the fleet is healthy.
func (f *Fleet) unwell(s api.Status) string {
	c := cluster(s)
	if c.Epoch == 0 || c.Mode != "open" || c.Recovery != nil {
		return fmt.Sprintf("%s at epoch %d is %q; %s", c.Name, c.Epoch, c.Mode, c.Message)
	}
	if state := f.unwellServer(c); state != "" {
		return state
	}
	if len(c.Servers) < len(f.DB.Servers) {
		return fmt.Sprintf("%d of %d servers are known", len(c.Servers), len(f.DB.Servers))
	}
	for _, n := range s.Nodes {
		i := slices.IndexFunc(f.Sidecars, func(p *lab.Process) bool { return p.Name == n.Name })
		if i < 0 || n.Phase != "" { // an agent, or a node that is being removed
			continue
		}
		// A report from a process that has ended since proves nothing.
		if f.Sidecars[i].Running() && !f.Sidecars[i].Frozen() && (n.ReportAge == nil || n.ReportAge.D() > recently) {
			return n.Name + " is not heard"
		}
		if f.Sidecars[i].Running() && !f.Sidecars[i].Frozen() && f.Proxies[i].Running() &&
			n.AppliedEpochs[Cluster] < c.Epoch {
			return fmt.Sprintf("%s's proxy applied epoch %d of %d: %s", n.Name, n.AppliedEpochs[Cluster], c.Epoch,
				strings.Join(n.Problems, "; "))
		}
	}
	return ""
}

// unwellServer is unwell for the database servers that run.
func (f *Fleet) unwellServer(c api.ClusterStatus) string {
	for _, inst := range c.Servers {
		srv := f.DB.ByAddr(string(inst.Addr))
		if srv == nil || !srv.Running() || srv.Frozen() {
			continue
		}
		healthy := inst.Reach == "up" && ((inst.Addr == c.Primary && inst.ReadOnly == (c.Writes.Possible == "standby")) ||
			(inst.Addr != c.Primary && inst.ReadOnly && inst.IO == "yes" && inst.SQL == "yes"))
		if !healthy {
			return fmt.Sprintf("%s is %s and %s, IO %q, SQL %q; %s", inst.Addr, inst.Role, inst.Reach, inst.IO,
				inst.SQL, c.Message)
		}
	}
	return ""
}
