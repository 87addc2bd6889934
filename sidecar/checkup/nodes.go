package checkup

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/sample"
)

// nodeFacts are the facts that all clusters share. Their cost grows with the fleet.
type nodeFacts struct {
	nodes      []doctor.Node
	setups     []doctor.NodeSetup
	hostgroups map[string]topology.Hostgroups
}

// askNodes examines all voters in parallel.
func (e *examiner) askNodes(ctx context.Context) nodeFacts {
	nodes := e.nodes()
	f := nodeFacts{nodes: make([]doctor.Node, len(nodes)), hostgroups: HostgroupsOf(e.specs())}
	var asking sync.WaitGroup
	asking.Go(func() { f.setups = e.setups(ctx) })
	for i, n := range nodes {
		asking.Go(func() { f.nodes[i] = e.askNode(ctx, n.Name) })
	}
	asking.Wait()
	return f
}

// sharedNodeFacts lets the checks of many new clusters use one examination of the nodes. Otherwise
// the start of a fleet would cost the square of its size.
type sharedNodeFacts struct {
	turn    async.Turn
	samples *sample.Sampler[struct{}, nodeFacts]
}

func newSharedNodeFacts() sharedNodeFacts {
	const shareOfTime, oldest = 10, 10 * time.Second
	every := func(last sample.Sample[nodeFacts]) time.Duration { return min(shareOfTime*last.Took, oldest) }
	return sharedNodeFacts{turn: make(async.Turn, 1), samples: sample.New(sample.Source[struct{}, nodeFacts]{Every: every})}
}

// recentNodes examines the nodes again after each change of the clusters' settings.
func (e *examiner) recentNodes(ctx context.Context) nodeFacts {
	if !e.shared.turn.Take(ctx) {
		return e.askNodes(ctx) // it reports each node as not examined
	}
	defer e.shared.turn.End()
	version := strconv.FormatUint(e.specs().Version, 10)
	<-e.shared.samples.Refresh(ctx, struct{}{}, version, func(ctx context.Context) (nodeFacts, error) {
		return e.askNodes(ctx), nil
	})
	if ctx.Err() != nil {
		return e.askNodes(ctx)
	}
	return e.shared.samples.Last(struct{}{}).Value
}

// FactsForNewCluster is Facts for the checks that the leader runs by itself.
func (s *Checkup) FactsForNewCluster(ctx context.Context, cluster string) (*doctor.Facts, error) {
	return s.Examiner.facts(ctx, cluster, s.Examiner.recentNodes)
}
