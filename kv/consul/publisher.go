package consul

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/kv"
)

// Publisher writes to one Consul. Its methods may be called from any goroutine.
type Publisher struct {
	cfg    Config
	client *api.Client
	wire   *consulhttp.Transport
	writer *kv.Writer

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
}

// New returns a Publisher, which connects at the first use. An unreachable Consul is no error here,
// but an unreadable certificate is.
func New(cfg Config) (*Publisher, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Options = cfg.WithDefaults()
	cfg.Name = cmp.Or(cfg.Name, cfg.Address)
	client, wire, err := newClient(cfg)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.where(), err)
	}
	p := &Publisher{cfg: cfg, client: client, wire: wire}
	p.writer = kv.NewWriter(store{p}, cfg.prefix(), nil)
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p, nil
}

// Close cancels all calls and closes the connections.
func (p *Publisher) Close() {
	p.cancel()
	p.wire.CloseIdleConnections()
}

// Publish writes the document to the keys of its cluster, all or none, and to its service. It
// reverts changes by others. Without differences it only reads.
//
// Errors: ErrStale, ErrDenied, ErrConflict (all: nothing was changed), ErrUnreachable, ErrRefused,
// ErrIncomplete.
func (p *Publisher) Publish(ctx context.Context, d topology.Document) (kv.Result, error) {
	what := fmt.Sprintf("cannot publish the topology of cluster %s (epoch %d)", d.Cluster, d.Epoch)
	if err := kv.Check(d); err != nil {
		return kv.Result{}, fmt.Errorf("%s: %s: %w", p.cfg.where(), what, err)
	}
	ctx, end := p.bound(ctx)
	defer end()
	res, err := p.writer.Publish(ctx, d)
	if err == nil {
		return res, err
	}
	if kv.IsFinal(err) {
		err = fmt.Errorf("%s: %s: %w", p.cfg.where(), what, err)
	} else {
		err = p.explain(what, err)
	}
	return res, err
}

// Forget is [kv.Writer.Forget].
func (p *Publisher) Forget(cluster string) { p.writer.Forget(cluster) }

// Show compares without any change. Errors: those of Publish, except ErrStale and ErrConflict.
func (p *Publisher) Show(ctx context.Context, d topology.Document) (topology.Stored, error) {
	s := topology.Stored{Store: p.cfg.Name}
	what := "cannot read " + d.Cluster
	if err := kv.Check(d); err != nil {
		return s, fmt.Errorf("%s: %s: %w", p.cfg.where(), what, err)
	}
	ctx, end := p.bound(ctx)
	defer end()
	s, err := p.writer.Show(ctx, d)
	s.Store = p.cfg.Name
	if err != nil {
		return s, p.explain(what, err)
	}
	if p.cfg.Services {
		have, err := p.readCatalog(ctx, d.Cluster)
		if err != nil {
			return s, p.explain(what, err)
		}
		s.Changes = append(s.Changes, have.changes(d.Cluster, have.instancesOf(d))...)
	}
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
func (p *Publisher) read(ctx context.Context, k kv.Keys) (map[string]kv.Entry, error) {
	pairs, meta, err := p.client.KV().List(k.Address(), (&api.QueryOptions{}).WithContext(ctx))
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
func (p *Publisher) confirm(ctx context.Context, k kv.Keys, have map[string]kv.Entry) error {
	if _, ok := have[k.Document()]; ok {
		return nil
	}
	if _, _, err := p.client.KV().Get(k.Document(), (&api.QueryOptions{}).WithContext(ctx)); err != nil {
		return fmt.Errorf("read %s: %w", k.Document(), err)
	}
	return nil
}

// visible returns an error if the answer omits keys that the token may not read. These keys are not
// missing.
func visible(pairs api.KVPairs, meta *api.QueryMeta) (map[string]kv.Entry, error) {
	if meta.ResultsFilteredByACLs {
		return nil, &answerError{code: http.StatusForbidden, text: "Consul omitted some keys, because the ACL token " +
			"is not allowed to read them"}
	}
	have := make(map[string]kv.Entry, len(pairs))
	for _, pair := range pairs {
		if pair == nil || pair.ModifyIndex == 0 {
			return nil, errors.New("a key in the response has no ModifyIndex, so the response is not from Consul")
		}
		have[pair.Key] = kv.Entry{Value: string(pair.Value), Flags: pair.Flags, Index: pair.ModifyIndex}
	}
	return have, nil
}

// write executes a transaction whose first operation checks the document, and returns the new index
// of that. ErrConflict: it was rolled back, because the document has changed since it was read.
func (p *Publisher) write(ctx context.Context, ops api.TxnOps) (index uint64, _ error) {
	keys := 0
	for _, op := range ops {
		if op.KV != nil { // a transaction ignores the namespace and the partition of its request
			op.KV.Namespace, op.KV.Partition = p.cfg.Namespace, p.cfg.Partition
			keys++
		}
	}
	ok, resp, _, err := p.client.Txn().Txn(ops, (&api.QueryOptions{}).WithContext(ctx))
	switch {
	case err != nil:
		return 0, fmt.Errorf("the transaction with %d keys failed: %w", keys, err)
	case !ok:
		return 0, rollbackError(resp)
	case len(resp.Results) < keys || resp.Results[0] == nil || resp.Results[0].KV == nil:
		return 0, fmt.Errorf("sent a transaction with %d keys, but Consul returned %d results", keys, len(resp.Results))
	}
	return resp.Results[0].KV.ModifyIndex, nil
}

// rollbackError returns why Consul has rolled a transaction back.
func rollbackError(resp *api.TxnResponse) error {
	var texts []string
	for _, e := range resp.Errors {
		if e == nil {
			continue
		}
		switch {
		case deniedText(e.What):
			return &answerError{code: http.StatusForbidden, text: e.What}
		case e.OpIndex == 0 && indexCheckFailed(e.What):
			return kv.ErrConflict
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
