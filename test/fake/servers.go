package fake

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// SlowServers needs the given time for each step.
type SlowServers time.Duration

func (s SlowServers) Do(ctx context.Context, _ model.Step) error {
	select {
	case <-time.After(time.Duration(s)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (SlowServers) StatementsEnded(topology.Addr) (since time.Time, ok bool) { return since, true }

func (SlowServers) ProveWait(context.Context, model.Step) (gtid.Set, error) { return gtid.Set{}, nil }

func (SlowServers) Lock(context.Context, topology.Addr, time.Time) error { return nil }

func (SlowServers) Release() {}

func (SlowServers) Close() {}
