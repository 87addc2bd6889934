package leader

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/overview"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/sidecar/reporting"
)

// Term is one period in which this node is the leader. Its data are lost when it ends. Everything
// that the next leader needs is in the ledger or can be observed again.
type Term struct {
	Dependencies
	termState
	number uint64
	// current contains the controller of each cluster. A change replaces the map.
	current   atomic.Pointer[map[string]*Controller]
	admitting async.Turn // held while a node joins or is removed
	Stores    []*publish.Publisher
}

// New returns a Term. It does nothing until Run is called.
func New(deps Dependencies, number uint64) *Term {
	t := &Term{Dependencies: deps, number: number, admitting: make(async.Turn, 1)}
	t.termState = termState{
		Proposer: consensus.Proposer{Raft: deps.Ports.Consensus},
		Evidence: reporting.NewEvidence(deps.Config.Lease, deps.Ports.Clock().Boot),
		activity: survey.NewActivity(), handover: &atomic.Pointer[string]{}, ended: make(chan struct{}),
		unreachable: &unreachableServers{of: map[string]map[string][]topology.Addr{}},
		comparing:   make(async.Turn, sharedComparisons),
		checking:    make(async.Limit, maxChecks),
	}
	t.Proposer.Format = func() int { return deps.Ports.Consensus.State().Version }
	t.Evidence.ClusterOf = deps.Observer.ClusterOf
	t.Overview = overview.New(deps.Ports.Consensus.State().Specs.Names(), t.describeFleet, t.ended)
	t.Recorder = events.NewRecorder(deps.Ports.Consensus, t.Proposer.Commit, deps.Log)
	t.survey = &survey.Survey{
		Config: deps.Config, Ledger: deps.Ports.Consensus, Observer: deps.Observer, Evidence: t.Evidence,
		Clock: deps.Ports.Clock, Peer: func(name string) survey.Peer { return deps.Ports.Peer(name) }, Tests: deps.Tests,
		Activity: t.activity, MissingUsers: deps.MissingUsers,
		Troubles: deps.Problems, Publications: t.publications, Asking: make(async.Limit, survey.MaxParallelRequests),
		Log: deps.Log,
	}
	t.Receiver = &reporting.Receiver{
		Config: deps.Config, Term: number, Consensus: deps.Ports.Consensus, Proposer: t.Proposer, Evidence: t.Evidence,
		Clock:     deps.Ports.Clock,
		ClusterOf: deps.Observer.ClusterOf, Log: deps.Log,
		MaxReportSilence: func() time.Duration { return t.activity.MaxReportSilence(deps.Config.Lease.ReportInterval.D()) },
	}
	controllers := map[string]*Controller{}
	for name := range deps.Ports.Consensus.State().Specs.Clusters {
		controllers[name] = newController(deps, t.termState, name)
	}
	t.current.Store(&controllers)
	for _, store := range deps.Ports.Stores {
		caseOf := func(cluster string) model.Input { return t.survey.InputOf(cluster, nil, nil, nil) }
		t.Stores = append(t.Stores, publish.New(deps.Ports.Consensus, deps.LedgerChanged, caseOf, store,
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
		if t.Controller(name) == nil { // the configuration no longer contains this cluster
			t.Recorder.Observe(name, nil, time.Now())
		}
	}
	t.Recorder.Run(ctx)
}

// Run controls every cluster and publishes to every store until ctx, and with it the term, ends.
func (t *Term) Run(ctx context.Context) {
	context.AfterFunc(ctx, func() { close(t.ended) })
	var loops sync.WaitGroup
	loops.Go(func() { t.control(ctx) })
	loops.Go(func() { t.keepMembers(ctx) })
	for _, p := range t.Stores {
		loops.Go(func() { p.Run(ctx) })
	}
	loops.Go(func() { t.watchPlacement(ctx) })
	loops.Go(func() { t.watchDistance(ctx) })
	loops.Go(func() { t.recordEvents(ctx) })
	loops.Go(func() { t.expire(ctx) })
	loops.Go(func() { t.recordTimeWithoutLeader(ctx) })
	if t.Webhooks != nil {
		loops.Go(func() { t.Webhooks.Run(ctx, t.Ports.Consensus, t.Recorder.Delivered) })
	}
	loops.Go(func() { t.Tests.TestServers(ctx) })
	loops.Wait()
}

// Controller returns the controller of a cluster; nil if there is none.
func (t *Term) Controller(cluster string) *Controller { return t.controllers()[cluster] }

func (t *Term) controllers() map[string]*Controller { return *t.current.Load() }

// control runs a controller for each configured cluster until ctx ends.
func (t *Term) control(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ends := map[string]func(){}
	for specs := (*ledger.Specs)(nil); ctx.Err() == nil; {
		state, changed := t.Ports.Consensus.Watch()
		if state.Specs != specs {
			specs = state.Specs
			t.updateControllers(ctx, specs, &running, ends)
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	for _, end := range ends {
		end()
	}
}

// updateControllers starts the controllers of new clusters, and ends those of removed ones.
func (t *Term) updateControllers(ctx context.Context, specs *ledger.Specs, running *sync.WaitGroup,
	ends map[string]func()) {
	before, next := t.controllers(), map[string]*Controller{}
	for name := range specs.Clusters {
		next[name] = before[name]
		if next[name] == nil {
			next[name] = newController(t.Dependencies, t.termState, name)
		}
	}
	t.current.Store(&next)
	for name, ctl := range before {
		if next[name] != nil {
			continue
		}
		if end := ends[name]; end != nil {
			end()
			delete(ends, name)
		}
		ctl.AwaitCycle(ctx)
		t.Overview.Remove(name)
		t.unreachable.note(name, nil)
		t.Recorder.Observe(name, nil, time.Now())
	}
	for name, ctl := range next {
		if ends[name] == nil {
			own, cancel := context.WithCancel(ctx)
			end := ctl.start(own, running)
			ends[name] = func() {
				cancel()
				end()
			}
		}
	}
}

// AwaitCycles returns when the current cycles of some clusters have ended, or when ctx ends.
func (t *Term) AwaitCycles(ctx context.Context, clusters []string) {
	for _, name := range clusters {
		if ctl := t.Controller(name); ctl != nil {
			ctl.AwaitCycle(ctx)
		}
	}
}

// Ended is closed at the end of the term.
func (t *Term) Ended() <-chan struct{} { return t.ended }
