package leader

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/heartbeat"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/overview"
	"github.com/remora-ha/remora/sidecar/publish"
)

// Dependencies is what a leader needs in every term.
type Dependencies struct {
	Config        *config.Config
	Version       string
	Ports         Ports
	Observer      *monitor.Monitor
	LedgerChanged *async.Signals // notifies about each cluster whose ledger entry changed
	Tests         *Accounts
	RecoveryEnds  *RecoveryEnds
	Counters      *Counters
	Problems      func() []string  // problems that prevent this node from leading
	Webhooks      *events.Webhooks // nil: none
	// NextHandover is the earliest time at which this node may transfer the leadership on its own
	// again.
	NextHandover *time.Time
	Log          *slog.Logger
}

// Ports connect a leader with servers, proxies and other sidecars. The keys of maps are clusters.
type Ports struct {
	Servers      map[string]Servers
	Testers      map[string]Tester      // nil: no tests
	Heartbeaters map[string]Heartbeater // nil: nothing is measured
	Rescuers     map[string]Rescuer     // nil: binary logs cannot be read
	Locators     map[string]Locator     // nil if all servers have GTIDs
	Examiners    map[string]Examiner    // nil: servers cannot be examined

	NodeClient func(name string) NodeClient // accepts every node, including this one
	Peer       func(name string) Peer
	Commands   Commands
	Consensus  Consensus
	Clock      lease.Clock
	Stores     []publish.Store
}

// termState is what the controllers of a term share.
type termState struct {
	Proposer    consensus.Proposer
	Evidence    *heartbeat.Evidence
	Overview    *overview.Overview
	Recorder    *events.Recorder
	survey      *survey
	activity    *activity
	unreachable *unreachableInstances
	// handover explains the leadership transfer in progress; nil if there is none.
	handover *atomic.Pointer[string]
	ended    chan struct{} // closed when the term is over
}

// turn is a lock that prevents two recoveries of a cluster at the same time: the controller's cycle
// and each request of an operator take it. It is a channel and not a mutex because waiting for a
// channel can be cancelled and works in the virtual time of tests.
type turn chan struct{}

// take waits for the lock. It returns false if ctx ended first.
func (t turn) take(ctx context.Context) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (t turn) end() { <-t }

// scope is what all components of one cluster's controller use.
type scope struct {
	Dependencies
	termState
	cluster    string
	turn       turn
	wake       func()          // starts a cycle now
	background *sync.WaitGroup // goroutines that run in parallel to the cycle
	memory     *memory
}

// observes says that another tool controls the cluster, so that Remora must change nothing.
func (s *scope) observes() bool {
	return s.Ports.Consensus.State().Observes(s.cluster, s.Config.Observes(s.cluster))
}

// handoverReason explains the leadership transfer in progress; empty if there is none.
func (t *termState) handoverReason() string {
	if why := t.handover.Load(); why != nil {
		return *why
	}
	return ""
}

// untilTermEnds returns a context that ends with the term and not with ctx. So a client's request
// continues after the client has disconnected.
func (t *termState) untilTermEnds(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		select {
		case <-t.ended:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// hasRoute says whether the ledger contains a route of the cluster.
func (s *scope) hasRoute() bool {
	return s.Ports.Consensus.State().Clusters[s.cluster].Route.Epoch != 0
}
