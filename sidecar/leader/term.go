package leader

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/heartbeat"
	"github.com/remora-ha/remora/sidecar/overview"
	"github.com/remora-ha/remora/sidecar/publish"
)

// Term is one period in which this node is the leader. Its data are lost when it ends. Everything
// that the next leader needs is in the ledger or can be observed again.
type Term struct {
	Dependencies
	termState
	number      uint64
	Controllers map[string]*Controller
	Stores      []*publish.Publisher
	Receiver    *heartbeat.Receiver
}

// New returns a Term. It does nothing until Run is called.
func New(deps Dependencies, number uint64) *Term {
	t := &Term{Dependencies: deps, number: number, Controllers: map[string]*Controller{}}
	t.termState = termState{
		Proposer: consensus.Proposer{Raft: deps.Ports.Consensus},
		Evidence: heartbeat.NewEvidence(deps.Config.Lease, deps.Ports.Clock().Boot),
		activity: newActivity(), handover: &atomic.Pointer[string]{}, ended: make(chan struct{}),
		unreachable: &unreachableInstances{of: map[string]map[string][]topology.Addr{}},
	}
	t.Proposer.Format = func() int { return deps.Ports.Consensus.State().Version }
	t.Evidence.ClusterOf = deps.Observer.ClusterOf
	t.Overview = overview.New(slices.Sorted(maps.Keys(deps.Config.Clusters)), t.describeFleet, t.ended)
	t.Recorder = events.NewRecorder(deps.Ports.Consensus, t.Proposer.Commit, deps.Log)
	t.survey = &survey{
		cfg: deps.Config, ledger: deps.Ports.Consensus, observer: deps.Observer, evidence: t.Evidence,
		clock: deps.Ports.Clock, peer: deps.Ports.Peer, tests: deps.Tests,
		troubles: deps.Problems, publications: t.publications, asking: make(async.Limit, MaxParallelRequests),
		log: deps.Log,
	}
	t.Receiver = &heartbeat.Receiver{
		Config: deps.Config, Term: number, Consensus: deps.Ports.Consensus, Proposer: t.Proposer, Evidence: t.Evidence,
		Clock:     deps.Ports.Clock,
		ClusterOf: deps.Observer.ClusterOf, Log: deps.Log,
		TakeoverDelay: func() time.Duration { return t.activity.missing(deps.Config.Lease.Heartbeat.D()) },
	}
	for name := range deps.Config.Clusters {
		t.Controllers[name] = newController(deps, t.termState, name)
	}
	for _, store := range deps.Ports.Stores {
		caseOf := func(cluster string) failover.Case { return t.Controllers[cluster].refresher.caseOf(nil) }
		t.Stores = append(t.Stores, publish.New(deps.Config, deps.Ports.Consensus, deps.LedgerChanged, caseOf, store,
			deps.Log))
	}
	return t
}

// publications returns the state of a cluster's data in each store.
func (t *Term) publications(cluster string) (list []topology.Publication) {
	for _, p := range t.Stores {
		list = append(list, p.State(cluster))
	}
	return list
}

// recordEvents records the start of the term and all events until ctx ends.
func (t *Term) recordEvents(ctx context.Context) {
	t.Recorder.Add(event.Event{Kind: event.LeaderChanged, Title: t.Config.Node + " became the leader",
		Message: t.Config.Node + " became the leader.",
		Details: map[string]string{"node": t.Config.Node, "term": strconv.FormatUint(t.number, 10)}})
	for name := range t.Ports.Consensus.State().Events.Findings {
		if t.Controllers[name] == nil { // the configuration no longer contains this cluster
			t.Recorder.Observe(name, nil, time.Now())
		}
	}
	t.Recorder.SetConfig(t.Config.Fingerprint())
	t.Recorder.Run(ctx)
}

// Run controls every cluster and publishes to every store until ctx, and with it the term, ends.
func (t *Term) Run(ctx context.Context) {
	context.AfterFunc(ctx, func() { close(t.ended) })
	var loops sync.WaitGroup
	var ends []func()
	for _, d := range t.Controllers {
		ends = append(ends, d.start(ctx, &loops))
	}
	for _, p := range t.Stores {
		loops.Go(func() { p.Run(ctx) })
	}
	loops.Go(func() { t.watchPlacement(ctx) })
	loops.Go(func() { t.recordEvents(ctx) })
	loops.Go(func() { t.expire(ctx) })
	loops.Go(func() { t.recordTimeWithoutLeader(ctx) })
	if t.Webhooks != nil {
		loops.Go(func() { t.Webhooks.Run(ctx, t.Ports.Consensus, t.Recorder.Delivered) })
	}
	loops.Go(func() { t.Tests.testServers(ctx) })
	<-ctx.Done()
	for _, end := range ends {
		end()
	}
	loops.Wait()
}

// Ended is closed at the end of the term.
func (t *Term) Ended() <-chan struct{} { return t.ended }
