package consul

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/topology"
)

// attempts limits how often a transaction is repeated because somebody else wrote between reading
// and writing.
const attempts = 10

// Publisher writes to one Consul. Its methods may be called from any goroutine.
type Publisher struct {
	cfg      Config
	client   *api.Client
	wire     *http.Transport
	resolver *resolver

	ctx    context.Context // ends with Close
	cancel context.CancelFunc

	mu       sync.Mutex
	clusters map[string]*published
}

// published is what a Publisher has written for a cluster.
type published struct {
	busy  int               // running Publish calls
	calls uint64            // started Publish calls
	epoch uint64            // of want
	want  map[string]string // the stored values; nil: unknown
}

// Result describes what Publish did.
type Result struct {
	// Changed reports whether something was written.
	Changed bool
	// Drift lists what somebody else had changed since the last Publish. If Publish returns no error,
	// it has reverted that.
	Drift []topology.Change
}

// New returns a Publisher, which connects at the first use. An unreachable Consul is no error here,
// but an unreadable certificate is.
func New(cfg Config) (*Publisher, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Timeout, cfg.Wait = cmp.Or(cfg.Timeout, DefaultTimeout), cmp.Or(cfg.Wait, DefaultWait)
	cfg.Name = cmp.Or(cfg.Name, cfg.Address)
	client, wire, err := newClient(cfg)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.where(), err)
	}
	p := &Publisher{cfg: cfg, client: client, wire: wire, resolver: newResolver(), clusters: map[string]*published{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p, nil
}

// Close cancels all calls and closes the connections.
func (p *Publisher) Close() {
	p.cancel()
	p.wire.CloseIdleConnections()
}

// Publish writes the document to the keys of its cluster, all or none, and reverts changes by
// others. Without differences it only reads.
//
// Errors: ErrStale, ErrDenied, ErrConflict (all: nothing was changed), ErrUnreachable, ErrRefused.
func (p *Publisher) Publish(ctx context.Context, d topology.Document) (Result, error) {
	what := fmt.Sprintf("publish %s at epoch %d", d.Cluster, d.Epoch)
	if err := check(d); err != nil {
		return Result{}, fmt.Errorf("%s: %s: %w", p.cfg.where(), what, err)
	}
	ctx, end := p.bound(ctx)
	defer end()
	p.enter(d.Cluster)
	defer p.leave(d.Cluster)
	addrs := p.resolver.resolve(ctx, d)
	k := newKeyset(p.cfg.prefix(), d.Cluster)
	var drift []topology.Change
	for range attempts {
		have, err := p.read(ctx, k)
		if err != nil {
			return Result{Drift: drift}, p.explain(what, err)
		}
		if stored := storedEpoch(k, have); stored > d.Epoch {
			p.Forget(d.Cluster)
			return Result{}, fmt.Errorf("%s: %s: %w (%d)", p.cfg.where(), what, ErrStale, stored)
		}
		if drift == nil {
			drift = p.drifted(k, have)
		}
		w := want(k, d, addrs, have)
		ops := diff(k, d.Epoch, w, have)
		if ops == nil {
			p.remember(d, w)
			return Result{Drift: drift}, nil
		}
		switch err := p.write(ctx, ops); {
		case err == nil:
			p.remember(d, w)
			return Result{Changed: true, Drift: drift}, nil
		case errors.Is(err, ErrConflict):
		default:
			if !errors.Is(err, ErrDenied) {
				p.Forget(d.Cluster)
			}
			return Result{Drift: drift}, p.explain(what, err)
		}
	}
	return Result{Drift: drift}, fmt.Errorf("%s: %s: %w", p.cfg.where(), what, ErrConflict)
}

// Show compares without any change. Errors: those of Publish, except ErrStale and ErrConflict.
func (p *Publisher) Show(ctx context.Context, d topology.Document) (topology.Stored, error) {
	s := topology.Stored{Store: p.cfg.Name}
	what := "read " + d.Cluster
	if err := check(d); err != nil {
		return s, fmt.Errorf("%s: %s: %w", p.cfg.where(), what, err)
	}
	ctx, end := p.bound(ctx)
	defer end()
	k := newKeyset(p.cfg.prefix(), d.Cluster)
	have, err := p.read(ctx, k)
	if err != nil {
		return s, p.explain(what, err)
	}
	s.Epoch = storedEpoch(k, have)
	if stored, ok := decode(have[k.document()].value); ok {
		s.Document = &stored
	}
	s.Changes = compare(k, want(k, d, p.resolver.resolve(ctx, d), have), have)
	return s, nil
}

// bound limits a call by Config.Timeout and ends it when the Publisher is closed.
func (p *Publisher) bound(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	unlink := context.AfterFunc(p.ctx, cancel)
	return ctx, func() {
		unlink()
		cancel()
	}
}

// read returns the stored keys of a cluster.
func (p *Publisher) read(ctx context.Context, k keyset) (map[string]entry, error) {
	pairs, meta, err := p.client.KV().List(k.address(), (&api.QueryOptions{}).WithContext(ctx))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", k, err)
	}
	have, err := visible(pairs, meta)
	if err != nil {
		return nil, err
	}
	return have, p.confirm(ctx, k, have)
}

// confirm checks whether a missing document may be read at all. A list omits keys that the token
// may not read, and Consul does not report that to anonymous callers.
func (p *Publisher) confirm(ctx context.Context, k keyset, have map[string]entry) error {
	if _, ok := have[k.document()]; ok {
		return nil
	}
	if _, _, err := p.client.KV().Get(k.document(), (&api.QueryOptions{}).WithContext(ctx)); err != nil {
		return fmt.Errorf("read %s: %w", k.document(), err)
	}
	return nil
}

// visible returns an error if the answer omits keys that the token may not read. These keys are not
// missing.
func visible(pairs api.KVPairs, meta *api.QueryMeta) (map[string]entry, error) {
	if meta.ResultsFilteredByACLs {
		return nil, &answerError{code: http.StatusForbidden, text: "some keys were omitted, because the token is not " +
			"allowed to read them"}
	}
	have := make(map[string]entry, len(pairs))
	for _, pair := range pairs {
		if pair == nil || pair.ModifyIndex == 0 {
			return nil, errors.New("a key in the response has no ModifyIndex, so the response is not from Consul")
		}
		have[pair.Key] = entry{value: string(pair.Value), flags: pair.Flags, index: pair.ModifyIndex}
	}
	return have, nil
}

// write executes a transaction. ErrConflict: it was rolled back, because the document has changed
// since it was read.
func (p *Publisher) write(ctx context.Context, ops api.TxnOps) error {
	ok, resp, _, err := p.client.Txn().Txn(ops, (&api.QueryOptions{}).WithContext(ctx))
	switch {
	case err != nil:
		return fmt.Errorf("write %d keys: %w", len(ops), err)
	case ok && len(resp.Results) == len(ops):
		return nil
	case ok:
		return fmt.Errorf("sent a transaction with %d keys, but Consul returned %d results", len(ops), len(resp.Results))
	}
	var texts []string
	for _, e := range resp.Errors {
		switch {
		case e == nil:
		case deniedText(e.What):
			return &answerError{code: http.StatusForbidden, text: e.What}
		case e.OpIndex == 0 && indexCheckFailed(e.What):
			return ErrConflict
		default:
			texts = append(texts, e.What)
		}
	}
	return &answerError{code: http.StatusConflict, text: strings.Join(texts, "; ")}
}

// indexCheckFailed reports whether Consul's error text means that a check of an index failed.
func indexCheckFailed(text string) bool {
	return strings.Contains(text, "index") || strings.Contains(text, "doesn't exist")
}

// explain adds the operation, the Consul and the kind of failure to an error.
func (p *Publisher) explain(what string, err error) error {
	sentinel := kind(err)
	if p.ctx.Err() != nil {
		err = errors.New("the Consul client was shut down")
	}
	return fmt.Errorf("%s: %s: %w: %w", p.cfg.where(), what, sentinel, err)
}
