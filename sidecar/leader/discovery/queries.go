package discovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/sample"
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

// Queries runs the queries of a policy beside the cycle, and commits changed results. So
// no decision waits for them, and the properties of a dead server stay known.
type Queries struct {
	cluster  string
	log      *slog.Logger
	proposer consensus.Proposer
	raft     Consensus
	querier  Querier

	Samples *sample.Sampler[topology.Addr, struct{}] // the ledger has the values
}

// NewQueries returns queries without results. The querier may be nil.
func NewQueries(cluster string, log *slog.Logger, proposer consensus.Proposer, raft Consensus,
	querier Querier) *Queries {
	q := &Queries{cluster: cluster, log: log, proposer: proposer, raft: raft, querier: querier}
	q.Samples = sample.New(sample.Source[topology.Addr, struct{}]{Every: func(sample.Sample[struct{}]) time.Duration {
		return max(queryEvery, time.Duration(len(q.raft.State().Specs.Clusters))*querySpacing)
	}})
	return q
}

// Failures returns the readable servers whose last queries have failed.
func (q *Queries) Failures(s *topology.Snapshot) (list []model.FailedQuery) {
	for _, server := range s.Servers {
		if err := q.Samples.Last(server.Addr).Err; err != nil && server.Fresh() {
			list = append(list, model.FailedQuery{Server: server.Addr, Error: topology.ErrorText(err)})
		}
	}
	return list
}

// Refresh starts the queries that are due.
func (q *Queries) Refresh(ctx context.Context, c *model.Input) {
	hasValues := slices.ContainsFunc(c.Properties, func(p policy.Properties) bool { return p.Queried != policy.Queried{} })
	hasWork := q.querier != nil && (c.Policy.Queries != (policy.Queries{}) || hasValues) // old values must be removed
	q.Samples.Forget(func(a topology.Addr) bool { return !hasWork || c.Snapshot.Server(a) == nil })
	for _, server := range c.Snapshot.Servers {
		if hasWork && server.Fresh() {
			q.Samples.Refresh(ctx, server.Addr, "", func(ctx context.Context) (struct{}, error) {
				return struct{}{}, q.read(ctx, server.Addr, c.Policy.Queries)
			})
		}
	}
}

// read runs the queries on one server. After an error, the property keeps its last value.
func (q *Queries) read(ctx context.Context, a topology.Addr, queries policy.Queries) (failed error) {
	bounded, cancel := context.WithTimeout(ctx, queryLimit)
	defer cancel()
	before := q.raft.State().Clusters[q.cluster].PropertiesOf(a).Queried
	value := func(key, query, last string) string {
		if query == "" {
			return ""
		}
		text, err := q.querier.QueryValue(bounded, a, query)
		if err == nil && !plainValue.MatchString(text) {
			err = errors.New("invalid value; expected up to 128 letters, digits or the characters `_.:/@-`")
		}
		isLocation := key == "data_center" || key == "region"
		if err == nil && isLocation && text == "" && last != "" {
			err = errors.New("the query no longer returns a value") // an unknown location would permit every promotion
		}
		if err == nil && key == "promotion" && text != "" && !slices.Contains(policy.Promotions, policy.Promotion(text)) {
			err = errors.New("the query returned a value that is not a valid promotion rule")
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

// Querier runs the queries of a policy. [mysql.Servers] describes the method.
type Querier interface {
	QueryValue(ctx context.Context, addr topology.Addr, query string) (string, error)
}
