package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/sample"
)

const (
	// compareEvery is the shortest pause between routine comparisons of tables. The pause is at
	// least compareRest times as long as the primary needs to list them.
	compareEvery, compareRest = 10 * time.Second, 200
	// compareSeldom is the pause after an error, and in a large fleet. There, sharedComparisons
	// clusters are compared at a time, and each keeps its turn for sharedSpacing.
	compareSeldom, sharedComparisons, sharedSpacing = 5 * time.Minute, 4, 2 * time.Second
	// askedCompareTime limits a comparison for which somebody waits, and askedPatience each of its
	// waits. It is left out if a listing takes longer than that.
	askedCompareTime, askedPatience = 3 * time.Second, 300 * time.Millisecond
)

// tableNames compares the replicas' tables with those of the primary. No cycle waits for that.
type tableNames struct {
	*Controller
	samples *sample.Sampler[string, model.TableNames] // by cluster
	running async.Turn
}

func newTableNames(ctl *Controller) *tableNames {
	return &tableNames{Controller: ctl, running: make(async.Turn, 1), samples: sample.New(sample.Source[string, model.TableNames]{
		Every: func(last sample.Sample[model.TableNames]) time.Duration {
			pause := max(compareEvery, compareRest*(last.Value.Cost.D()+last.Value.DefinitionsCost))
			hasFailed := last.Value.DefinitionsError != "" ||
				slices.ContainsFunc(last.Value.Servers, func(t model.ServerTables) bool { return t.Error != "" })
			if hasFailed || ctl.survey.Shared() {
				pause = max(pause, compareSeldom)
			}
			return last.Took + pause
		},
		Stored: func(string, sample.Sample[model.TableNames]) { ctl.wake() },
	})}
}

// last returns the result of the last comparison.
func (t *tableNames) last() model.TableNames { return t.samples.Last(t.cluster).Value }

// compareSoon starts a comparison if one is due. A new primary, replica or policy makes it due.
func (t *tableNames) compareSoon(ctx context.Context, c *assess.Cluster) {
	last := t.samples.Last(t.cluster)
	isResting := time.Since(last.At) < last.Took+max(time.Second, restFactor*(last.Value.Cost.D()+last.Value.DefinitionsCost))
	if t.adapters.Tables == nil || isResting {
		return
	}
	q := c.TableQuestion()
	if q == nil {
		return
	}
	t.samples.Refresh(ctx, t.cluster, subjectOf(c, q), func(ctx context.Context) (model.TableNames, error) {
		if t.survey.Shared() && t.comparing.Take(ctx) {
			defer t.comparing.End()
			async.Sleep(ctx, sharedSpacing)
		}
		return t.compare(ctx, ctx, q)
	})
}

// compareNow compares the tables before an operator's request is decided, if that is cheap. The
// caller must not have the turn of the control loop.
func (t *tableNames) compareNow(ctx context.Context) {
	c := t.assessed()
	q := c.TableQuestion()
	if t.adapters.Tables == nil || q == nil || t.last().Cost.D() > askedPatience {
		return
	}
	q.Patience, q.OnlyNames = askedPatience, t.last().DefinitionsCost > askedPatience
	ctx, cancel := context.WithTimeout(ctx, askedCompareTime)
	defer cancel()
	waiting, stop := context.WithTimeout(ctx, askedPatience)
	defer stop()
	t.samples.Take(ctx, t.cluster, subjectOf(c, q), func(ctx context.Context) (model.TableNames, error) {
		return t.compare(ctx, waiting, q)
	})
}

// compare waits for a running comparison until `waiting` ends.
func (t *tableNames) compare(ctx, waiting context.Context, q *model.TableQuestion) (model.TableNames, error) {
	if !t.running.Take(waiting) {
		return model.TableNames{}, sample.ErrNoResult
	}
	defer t.running.End()
	found := t.adapters.Tables.FindMissingTables(ctx, q)
	if last := t.last(); found.Listed == nil && last.Primary == found.Primary { // the primary may be failing
		found.Listed = last.Listed
	}
	if last := t.last(); q.OnlyNames {
		found.DefinitionsCost, found.DefinitionsError = last.DefinitionsCost, last.DefinitionsError
	}
	return found, nil
}

// subjectOf changes when an earlier answer does not cover a question.
func subjectOf(c *assess.Cluster, q *model.TableQuestion) string {
	subject := fmt.Sprint(q.Optional)
	for _, a := range append([]topology.Addr{q.Primary}, q.Replicas...) {
		subject += fmt.Sprint(" ", a, "/", c.Server(a).BootID())
	}
	return subject
}

// forgetData discards what the leader has read about the earlier data of a server.
func (ctl *Controller) forgetData(a topology.Addr) {
	ctl.Tests.ForgetDropped(a)
	ctl.tables.forget()
}

func (t *tableNames) forget() { t.samples.Forget(func(string) bool { return true }) }

// PrepareConfirmation returns the server whose data an operator confirms. It refuses if a new
// comparison or reading would raise the doubt again at once.
func (ctl *Controller) PrepareConfirmation(ctx context.Context, a topology.Addr) (topology.Addr, error) {
	ctl.tables.forget()
	ctl.tables.compareNow(ctx)
	c, _ := ctl.readAll(ctx, nil)
	a = c.Resolve(a)
	if why := c.WhyDoubtRemains(a); why != nil {
		return a, api.Refusef("%s: nothing was changed, because %s. See docs/on-call/replication.md#a-doubted-server",
			ctl.cluster, why)
	}
	return a, nil
}
