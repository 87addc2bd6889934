package consul

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
)

const (
	watchPause    = 20 * time.Millisecond // minimum time between two queries
	watchMaxPause = 5 * time.Second       // maximum time between two failed queries
)

// Watch monitors the keys of all clusters published here, with blocking queries, until ctx or the
// Publisher ends. It calls notice, from the calling goroutine, after every change: with what
// somebody else changed or deleted, with an error, or with neither when everything is correct
// again. Drift is repeated every Config.Wait. Watch changes nothing. To revert a drift, publish
// again, which notice may do itself.
//
// A higher epoch from another Publisher is no drift.
func (p *Publisher) Watch(ctx context.Context, notice func(drift []topology.Change, err error)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	var index uint64
	var lastErr error
	healthy := true
	pause := watchPause
	for {
		have, next, err := p.await(ctx, index)
		var drift []topology.Change
		again := false
		if err == nil {
			drift, again, err = p.inspect(ctx, have)
		}
		if ctx.Err() != nil {
			return
		}
		switch {
		case err != nil:
			// Do not wait for the next answer, because the address may now belong to another store.
			index, pause = 0, min(pause*2, watchMaxPause)
		case again || next < index:
			index, pause = 0, watchPause
		default:
			index, pause = next, watchPause
		}
		switch {
		case again, err != nil && lastErr != nil && err.Error() == lastErr.Error():
		case err != nil, len(drift) > 0, !healthy:
			healthy, lastErr = err == nil && len(drift) == 0, err
			notice(drift, err)
		}
		if !async.Sleep(ctx, pause) {
			return
		}
	}
}

// await returns all keys below the prefix as soon as their index differs from the given one.
func (p *Publisher) await(ctx context.Context, index uint64) (map[string]entry, uint64, error) {
	limit := p.cfg.Timeout
	if index > 0 {
		limit += p.cfg.Wait + p.cfg.Wait/16 // Consul adds up to 1/16 to the waiting time
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	opts := &api.QueryOptions{WaitIndex: index, WaitTime: p.cfg.Wait}
	pairs, meta, err := p.client.KV().List(p.cfg.prefix()+"/", opts.WithContext(ctx))
	if err != nil {
		return nil, 0, p.explain("watch "+p.cfg.prefix(), err)
	}
	have, err := visible(pairs, meta)
	if err != nil {
		return nil, 0, p.explain("watch "+p.cfg.prefix(), err)
	}
	return have, meta.LastIndex, nil
}

// inspect compares the stored keys with the published ones. A difference counts only if it exists
// at two consecutive looks without a Publish in between; until then the result is to look again.
func (p *Publisher) inspect(ctx context.Context, have map[string]entry) (drift []topology.Change,
	again bool, err error) {
	before := p.expected()
	suspects := differences(p.cfg.prefix(), before, have)
	if len(suspects) == 0 {
		return nil, false, nil
	}
	have, _, err = p.await(ctx, 0)
	if err != nil {
		return nil, false, err
	}
	for _, c := range suspects {
		ctx, end := p.bound(ctx)
		err := p.confirm(ctx, newKeyset(p.cfg.prefix(), c.Cluster), have)
		end()
		if err != nil {
			return nil, false, p.explain("watch "+p.cfg.prefix(), err)
		}
	}
	after := p.expected()
	for _, c := range differences(p.cfg.prefix(), after, have) {
		if b := before[c.Cluster]; b == nil || after[c.Cluster].calls != b.calls || after[c.Cluster].busy+b.busy > 0 {
			again = true
			continue
		}
		drift = append(drift, c)
	}
	if again {
		drift = nil
	}
	return drift, again, nil
}

// differences returns all differences, sorted by cluster. It ignores clusters with a higher epoch,
// because another Publisher writes them now.
func differences(prefix string, expected map[string]*published, have map[string]entry) []topology.Change {
	var all []topology.Change
	for _, cluster := range slices.Sorted(maps.Keys(expected)) {
		k, e := newKeyset(prefix, cluster), expected[cluster]
		if e.want != nil && storedEpoch(k, have) <= e.epoch {
			all = append(all, compare(k, e.want, have)...)
		}
	}
	return all
}

// expected returns a copy of what was published.
func (p *Publisher) expected() map[string]*published {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := make(map[string]*published, len(p.clusters))
	for cluster, e := range p.clusters {
		c := *e // want is replaced, never changed
		m[cluster] = &c
	}
	return m
}

func (p *Publisher) enter(cluster string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.clusters[cluster]
	if e == nil {
		e = &published{}
		p.clusters[cluster] = e
	}
	e.busy++
	e.calls++
}

func (p *Publisher) leave(cluster string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clusters[cluster].busy--
}

// remember records that the store contains the wanted values.
func (p *Publisher) remember(d topology.Document, want map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.clusters[d.Cluster]; d.Epoch >= e.epoch {
		e.epoch, e.want = d.Epoch, want
	}
}

// Forget records that the stored keys of a cluster are unknown, for example because another
// Publisher writes them now. Until the next Publish here, their changes are no drift.
func (p *Publisher) Forget(cluster string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.clusters[cluster]; e != nil {
		e.want = nil
	}
}

// drifted returns how the store differs from what this Publisher wrote last.
func (p *Publisher) drifted(k keyset, have map[string]entry) []topology.Change {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.clusters[k.cluster()]
	if e.want == nil || storedEpoch(k, have) > e.epoch {
		return nil
	}
	return compare(k, e.want, have)
}
