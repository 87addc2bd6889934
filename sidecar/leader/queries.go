package leader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// queryEvery is the shortest time between two readings of a server's properties. querySpacing is
	// the average time between two clusters, so that a large fleet reads them less often.
	queryEvery, querySpacing = 10 * time.Second, 200 * time.Millisecond
	// queryLimit limits all queries on one server.
	queryLimit = 10 * time.Second
)

// plainValue matches the results that are harmless in hooks and templates.
var plainValue = regexp.MustCompile(`^[\w.:/@-]{0,128}$`)

// propertyQueries runs the queries of a policy beside the cycle, and commits changed results. So
// no decision waits for them, and the properties of a dead server stay known.
type propertyQueries struct {
	cluster    string
	log        *slog.Logger
	proposer   consensus.Proposer
	raft       Consensus
	background *sync.WaitGroup
	querier    Querier

	next   time.Time // only the cycle uses it
	busy   atomic.Bool
	mu     sync.Mutex
	failed []model.FailedQuery // replaced, never changed
}

// failures returns the servers whose last queries have failed.
func (q *propertyQueries) failures() []model.FailedQuery {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.failed
}

// startDue starts the queries if it is time.
func (q *propertyQueries) startDue(ctx context.Context, c *model.Input) {
	state := q.raft.State()
	hasResults := len(q.failures()) > 0 || slices.ContainsFunc(state.Clusters[q.cluster].Properties,
		func(p policy.Properties) bool { return p.Queried != policy.Queried{} })
	hasWork := c.Policy.Queries != (policy.Queries{}) || hasResults // old results must be removed
	if q.querier == nil || !hasWork || time.Now().Before(q.next) {
		return
	}
	if !q.busy.CompareAndSwap(false, true) {
		return
	}
	q.next = time.Now().Add(max(queryEvery, time.Duration(len(state.Specs.Clusters))*querySpacing))
	q.background.Go(func() {
		defer q.busy.Store(false)
		var failed []model.FailedQuery
		for _, i := range c.Snapshot.Servers {
			if !i.Fresh() {
				continue
			}
			if err := q.read(ctx, i.Addr, c.Policy.Queries); err != nil {
				failed = append(failed, model.FailedQuery{Server: i.Addr, Error: topology.ErrorText(err)})
			}
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		q.failed = failed
	})
}

// read runs the queries on one server. After an error, the property keeps its last value.
func (q *propertyQueries) read(ctx context.Context, a topology.Addr, queries policy.Queries) (failed error) {
	bounded, cancel := context.WithTimeout(ctx, queryLimit)
	defer cancel()
	before := q.raft.State().Clusters[q.cluster].PropertiesOf(a).Queried
	value := func(key, query, last string) string {
		if query == "" {
			return ""
		}
		text, err := q.querier.QueryValue(bounded, a, query)
		if err == nil && !plainValue.MatchString(text) {
			err = fmt.Errorf("invalid value %.70q; expected up to 128 letters, digits or the characters `_.:/@-`", text)
		}
		isLocation := key == "data_center" || key == "region"
		if err == nil && isLocation && text == "" && last != "" {
			err = errors.New("the query no longer returns a value") // an unknown location would permit every promotion
		}
		if err == nil && key == "promotion" && text != "" && !slices.Contains(policy.Promotions, policy.Promotion(text)) {
			err = fmt.Errorf("the query returned %q, which is not a valid promotion rule", text)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("queries.%s: %w", key, err))
			return last
		}
		return text
	}
	now := policy.Queried{
		DataCenter: value("data_center", queries.DataCenter, before.DataCenter),
		Region:     value("region", queries.Region, before.Region), Alias: value("alias", queries.Alias, before.Alias),
		Promotion: policy.Promotion(value("promotion", queries.Promotion, string(before.Promotion))),
	}
	if now == before {
		return failed
	}
	if _, err := q.proposer.Commit(ctx, ledger.Command{SetProperties: &ledger.SetProperties{Cluster: q.cluster,
		Server: a, Queried: &now}}); err != nil {
		q.log.Debug("properties not recorded", "server", a, "error", err)
	}
	return failed
}
