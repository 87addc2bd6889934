package consul

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/kv"
)

// maxOps is how many operations every release of Consul accepts in one transaction.
const maxOps = 64

// store implements [kv.Store].
type store struct{ *Publisher }

func (s store) Read(ctx context.Context, k kv.Keys) (map[string]kv.Entry, error) {
	return s.read(ctx, k)
}

// Write changes the keys and the service in one transaction. If Consul refuses only the service,
// it still writes the keys, because proxies depend on them.
func (s store) Write(ctx context.Context, k kv.Keys, epoch uint64, want map[string]string,
	have map[string]kv.Entry) (changed bool, err error) {
	keyOps := diff(k, epoch, want, have)
	var serviceErr error
	// Without the option, a service from before must not stay. That can wait for a quiet moment.
	if s.cfg.Services || keyOps == nil {
		changed, serviceErr = s.writeWithService(ctx, k, keyOps, want[k.Document()], have[k.Document()].Index)
	}
	if errors.Is(serviceErr, kv.ErrConflict) {
		return false, kv.ErrConflict
	}
	if keyOps != nil && !changed {
		if _, err := s.write(ctx, keyOps); err != nil {
			if !errors.Is(err, kv.ErrConflict) && !errors.Is(kind(err), ErrDenied) {
				s.Forget(k.Cluster()) // the transaction may have been executed
			}
			return false, err
		}
		changed = true
	}
	if serviceErr != nil {
		return changed, fmt.Errorf("%w: %w", kv.ErrIncomplete, serviceErr)
	}
	return changed, nil
}

// writeWithService executes keyOps and makes the service match the document, unless it matches
// already. Each transaction checks the index of the document, and so is guarded by its epoch.
func (s store) writeWithService(ctx context.Context, k kv.Keys, keyOps api.TxnOps, document string,
	index uint64) (changed bool, err error) {
	have, err := s.readCatalog(ctx, k.Cluster())
	var want map[string]instance
	switch d, _ := kv.Decode(document); {
	case err != nil && s.cfg.Services:
		return false, err
	case err != nil:
		return false, nil //nolint:nilerr // without the option, nobody needs access to the catalog
	case s.cfg.Services:
		want = have.instancesOf(d)
	}
	for left := s.cfg.catalogOps(have, want); len(left) > 0; keyOps = nil {
		if keyOps == nil {
			keyOps = api.TxnOps{{KV: &api.KVTxnOp{Verb: api.KVCheckIndex, Key: k.Document(), Index: index}}}
		}
		n := min(len(left), maxOps-len(keyOps))
		if index, err = s.write(ctx, append(keyOps[:len(keyOps):len(keyOps)], left[:n]...)); err != nil {
			return changed, fmt.Errorf("update the service %s on the node %s: %w", have.service, have.node, err)
		}
		changed, left = true, left[n:]
	}
	s.leaveAgent(ctx, have)
	return changed, nil
}
