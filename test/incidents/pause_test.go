package incidents

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// https://github.com/openark/orchestrator/issues/1296: the leader dies with the primary, just after
// it has announced the failover. Nobody continues it. Here a pause begins at that moment too.
func TestAPauseBeginsDuringAFailoverWhoseLeaderDies(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}})
	load := writing(t, ctx, f)
	old := f.DB.Primary()
	leader, err := f.Leader(ctx)
	must(t, err)
	must(t, old.Kill())
	eventually(t, ctx, "the start of the failover", func() (bool, string) {
		list, err := f.Recoveries(ctx)
		return err == nil && len(list) > 0, fmt.Sprint(err)
	})
	out, _ := remora(t, ctx, f, "pause", fleet.Cluster, "--reason", "what happens?")
	t.Log(out)
	must(t, leader.Kill())
	must(t, leader.Start(ctx))
	clientsWrite(t, ctx, f)
	eventually(t, ctx, "the other replica to follow", func() (bool, string) {
		c, err := status(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		following := 0
		for _, s := range f.DB.Servers[1:] {
			if s.Addr != string(c.Primary) && s.Replicating(ctx) == nil {
				following++
			}
		}
		return c.Recovery == nil && following == 1, c.Message
	})
	must(t, old.Start(ctx))
	finds(t, ctx, f, "Paused", "")
	does(t, ctx, f, "resume", fleet.Cluster)
	keptEverywhere(t, ctx, f, load)
}

// https://github.com/vitessio/vitess/issues/17988: recoveries are disabled, and nobody remembers to
// enable them again. A pause with an end ends by itself, also if the leader has died meanwhile.
func TestAPauseEndsByItself(t *testing.T) {
	ctx, f := longReplay(t, fleet.Options{Nodes: 3})
	does(t, ctx, f, "pause", fleet.Cluster, "--for", "15s", "--reason", "a short test")
	c, err := status(ctx, f)
	must(t, err)
	if c.Paused == nil {
		t.Fatal("the cluster is not paused")
	}
	must(t, f.DB.Primary().Kill())
	leader, err := f.Leader(ctx)
	must(t, err)
	must(t, leader.Kill())
	must(t, leader.Start(ctx))
	clientsWrite(t, ctx, f)
	list, err := f.Recoveries(ctx)
	must(t, err)
	i := slices.IndexFunc(list, func(r model.Recovery) bool { return r.Intent.Kind == model.KindFailover })
	if i < 0 || list[i].Intent.At.Before(c.Paused.Until) {
		t.Errorf("the pause ended at %s; recoveries: %+v", c.Paused.Until, list)
	}
}
