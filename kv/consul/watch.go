package consul

import (
	"context"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/kv"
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
		isSameError := err != nil && lastErr != nil && err.Error() == lastErr.Error()
		hasNews := err != nil || len(drift) > 0 || !healthy
		if hasNews && !again && !isSameError {
			healthy, lastErr = err == nil && len(drift) == 0, err
			notice(drift, err)
		}
		if !async.Sleep(ctx, pause) {
			return
		}
	}
}

// await returns all keys below the prefix as soon as their index differs from the given one.
func (p *Publisher) await(ctx context.Context, index uint64) (map[string]kv.Entry, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Limit(index > 0))
	defer cancel()
	opts := &api.QueryOptions{WaitIndex: index, WaitTime: p.cfg.Wait}
	pairs, meta, err := p.client.KV().List(p.cfg.prefix()+"/", opts.WithContext(ctx))
	if err != nil {
		return nil, 0, p.explain("cannot watch "+p.cfg.prefix(), err)
	}
	have, err := visible(pairs, meta)
	if err != nil {
		return nil, 0, p.explain("cannot watch "+p.cfg.prefix(), err)
	}
	return have, meta.LastIndex, nil
}

// inspect compares the stored keys with the published ones, see [kv.Writer.Inspect].
func (p *Publisher) inspect(ctx context.Context, have map[string]kv.Entry) (drift []topology.Change, again bool,
	err error) {
	return p.writer.Inspect(have, func(suspects []topology.Change) (map[string]kv.Entry, error) {
		have, _, err := p.await(ctx, 0)
		if err != nil {
			return nil, err
		}
		for _, c := range suspects {
			ctx, end := p.bound(ctx)
			err := p.confirm(ctx, kv.KeysOf(p.cfg.prefix(), c.Cluster), have)
			end()
			if err != nil {
				return nil, p.explain("cannot watch "+p.cfg.prefix(), err)
			}
		}
		return have, nil
	})
}
