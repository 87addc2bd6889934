package sidecar

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// quorumAge is the maximum age of a quorum round when a statement is sent to a server. Normally a
// change takes milliseconds. If the process was stopped or the host was suspended in between, the
// round is older, and a new one is necessary.
const quorumAge = 100 * time.Millisecond

// ConfirmLeadership returns a function that checks before each statement whether this node is still
// the leader. The check needs a new quorum round only if the last one is older than quorumAge.
func ConfirmLeadership(ports *Ports) func(context.Context) error {
	var last atomic.Int64 // start of the last successful round
	last.Store(int64(-quorumAge))
	return func(ctx context.Context) error {
		now := ports.Clock().Boot
		if now-time.Duration(last.Load()) < quorumAge {
			return nil
		}
		if err := ports.Consensus.Verify(ctx); err != nil {
			return fmt.Errorf("this node may no longer be the leader: %w", err)
		}
		last.Store(int64(now))
		return nil
	}
}

// CheckIdentity returns a function that refuses changes of the wrong server. The server at the
// address may not be the known one, or it may be the primary under another name. The function is
// called after the server has reported its ID, because an address can lead to another server at any
// time.
func CheckIdentity(ports *Ports, cluster string) func(a topology.Addr, id string) error {
	return func(a topology.Addr, id string) error {
		cl := ports.Consensus.State().Clusters[cluster]
		server, _ := cl.Server(a)
		primary, _ := cl.Server(cl.Route.Writer)
		switch known := server.Identity.ID(); {
		case id == "":
			return nil
		case known != "" && known != id:
			return fmt.Errorf("the server at %s is not the one that Remora expected: its ID is %s instead of %s; "+
				"nothing was changed", a, id, known)
		case a != cl.Route.Writer && id == primary.Identity.ID():
			return fmt.Errorf("%s has the same ID as primary %s and may be the same server; nothing was changed", a,
				cl.Route.Writer)
		}
		return nil
	}
}
