package applications

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Manager changes the primary of servers behind proxies.
type Manager interface {
	// Proxies are where clients connect.
	Proxies() []*lab.Proxy
	// Primary is the server that applications write to.
	Primary(ctx context.Context) (*lab.Server, error)
	// CaughtUp waits until every replica has what the primary has now.
	CaughtUp(ctx context.Context) error
	// Switchover is a planned change.
	Switchover(ctx context.Context) error
	// Kill ends the primary's process, and brings the server back once there is another primary.
	Kill(ctx context.Context, load *lab.Load) error
}

// Remora is a fleet of sidecars.
type Remora struct {
	*fleet.Fleet
	// Wait is how long a planned change waits for long transactions before it begins.
	Wait time.Duration
}

// Proxies are those of the fleet.
func (r Remora) Proxies() []*lab.Proxy { return r.Fleet.Proxies }

// Switchover types the command, as an operator does.
func (r Remora) Switchover(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c := exec.CommandContext(bounded, r.Binary, "switchover", fleet.Cluster, "--wait-for-transactions", r.Wait.String())
	c.Env = append(os.Environ(), "REMORA_CONFIG="+r.Sidecars[0].ConfigFile())
	if out, err := r.Nodes[0].Output(c); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return r.Converged(ctx)
}

// Kill ends the primary, and starts it again.
func (r Remora) Kill(ctx context.Context, load *lab.Load) error {
	var struck *lab.Server
	kill := func(s *lab.Server) error { struck = s; return s.Kill() }
	if _, err := r.ApplyFault(ctx, load, "kill", kill, nil); err != nil {
		return err
	}
	if _, err := r.ReturnServer(ctx, struck); err != nil {
		return err
	}
	// A rebuilt server applies all transactions from the beginning. This also survives killed
	// processes.
	return struck.Exec(ctx, "SET GLOBAL innodb_flush_log_at_trx_commit = 2", "SET GLOBAL sync_binlog = 0")
}
