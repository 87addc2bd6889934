package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/internal/process"
)

// stopMethod ends ProxySQL with SIGKILL, which also ends a frozen process.
//
// The PID file contains the parent process that restarts ProxySQL (the "angel"), or ProxySQL itself
// if it runs in the foreground. SIGTERM would end only the parent. Therefore cut freezes the parent
// first, so that it restarts nothing, and then kills its children and the parent.
type stopMethod struct{ pidFile string }

func (stopMethod) how() CutoffResult { return CutoffResult{"stopped", false} }

func (stopMethod) release(context.Context, string) error { return nil }

func (r stopMethod) cut(ctx context.Context, _ string, _ []topology.Addr) error {
	raw, err := os.ReadFile(r.pidFile)
	if err != nil {
		return fmt.Errorf("cannot stop ProxySQL: %w", err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(raw)))
	if err != nil || pid <= 1 {
		return fmt.Errorf("cannot stop ProxySQL: %s contains %q, which is not a process ID", r.pidFile,
			strings.TrimSpace(string(raw)))
	}
	p, err := process.Read(pid)
	switch {
	case err != nil || p.Ended:
		// After a SIGTERM the parent has ended, but its ProxySQL can still run.
		return fmt.Errorf("cannot stop ProxySQL: process %d from the PID file %s has exited, and Remora cannot tell "+
			"whether another ProxySQL process is still running", pid, r.pidFile)
	case !strings.HasPrefix(p.Name, "proxysql"):
		return fmt.Errorf("cannot stop ProxySQL: process %d from the PID file %s is %q, not ProxySQL",
			pid, r.pidFile, p.Name)
	}
	if err := host.Freeze(pid); err != nil {
		return fmt.Errorf("cannot suspend ProxySQL process %d before killing it: %w", pid, err)
	}
	pids := append(process.Children(pid, "proxysql"), pid)
	for _, p := range pids {
		if err := host.Kill(p); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("cannot kill ProxySQL process %d: %w", p, err)
		}
	}
	if err := process.AwaitEnd(ctx, pids); err != nil {
		return fmt.Errorf("cannot stop ProxySQL: %w", err)
	}
	return nil
}

// stopCommandMethod ends ProxySQL by a configured command, such as systemctl. Afterwards it checks
// that no process listens on the admin port.
type stopCommandMethod struct {
	command
	admin string
}

func (stopCommandMethod) how() CutoffResult { return CutoffResult{"stopped", false} }

func (stopCommandMethod) release(context.Context, string) error { return nil }

func (r stopCommandMethod) cut(ctx context.Context, cluster string, servers []topology.Addr) error {
	if err := r.run(ctx, "fence", cluster, servers); err != nil {
		return fmt.Errorf("cannot stop ProxySQL: %w", err)
	}
	tick := time.NewTicker(process.StopPoll)
	defer tick.Stop()
	for {
		var d net.Dialer
		conn, err := d.DialContext(ctx, "tcp", r.admin)
		if isRefused(err) {
			return nil
		}
		if err == nil {
			_ = conn.Close()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("cannot stop ProxySQL: the command `%s` succeeded, but something is still listening on "+
				"%s", strings.Join(r.args, " "),
				r.admin)
		}
	}
}
