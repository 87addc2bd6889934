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
	// Switchover is a planned change. It returns the time of the command or the request.
	Switchover(ctx context.Context) (time.Duration, error)
	// Fail applies a fault to the primary. Once there is another primary, it ends the process of the
	// old one.
	Fail(ctx context.Context, load *lab.Load, fault func(*lab.Server) error) (Restore, error)
}

// Restore brings a failed primary back as a replica.
type Restore func(context.Context) error

// Remora is a fleet of sidecars.
type Remora struct {
	*fleet.Fleet
	// Wait is how long a planned change waits for long transactions before it begins.
	Wait time.Duration
}

// Proxies are those of the fleet.
func (r Remora) Proxies() []*lab.Proxy { return r.Fleet.Proxies }

// Switchover types the command, as an operator does.
func (r Remora) Switchover(ctx context.Context) (time.Duration, error) {
	return r.Command(ctx, "switchover", fleet.Cluster, "--wait-for-transactions", r.Wait.String())
}

// Command types a command on the first node, and returns the time until its exit. After a success
// it waits until the fleet is healthy.
func (r Remora) Command(ctx context.Context, args ...string) (time.Duration, error) {
	took, err := r.Time(ctx, args...)
	if err != nil {
		return took, err
	}
	return took, r.Converged(ctx)
}

// Time runs a command, and returns how long it took.
func (r Remora) Time(ctx context.Context, args ...string) (time.Duration, error) {
	c := exec.CommandContext(ctx, r.Binary, args...)
	c.Env = append(os.Environ(), "REMORA_CONFIG="+r.Sidecars[0].ConfigFile())
	began := time.Now()
	out, err := r.Nodes[0].Output(c)
	took := time.Since(began)
	if err != nil {
		return took, fmt.Errorf("remora %s: %w: %s", args[0], err, out)
	}
	return took, nil
}

// Fail leaves the return of the old primary to Remora.
func (r Remora) Fail(ctx context.Context, load *lab.Load, fault func(*lab.Server) error) (Restore, error) {
	struck, err := r.Primary(ctx)
	if err != nil {
		return nil, err
	}
	_, err = r.ApplyFault(ctx, load, "fault", fault, struck.Kill)
	return func(ctx context.Context) error {
		_, err := r.ReturnServer(ctx, struck)
		return err
	}, err
}
