package consul

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/kv"
)

// impossibleIndex is an index that no key has. A write that requires it always fails.
const impossibleIndex = math.MaxInt64

// Check reports whether the clusters' keys and services can be written, and which epochs are
// stored. It changes nothing: the write depends on an index that no key has, and Consul checks the
// privileges of the token first.
func (p *Publisher) Check(ctx context.Context, clusters []string) doctor.Store {
	s := doctor.Store{Name: p.cfg.Name, Agent: p.cfg.Address, Epochs: map[string]uint64{}}
	ctx, end := p.bound(ctx)
	defer end()
	for _, cluster := range clusters {
		epoch, err := p.checkCluster(ctx, kv.KeysOf(p.cfg.prefix(), cluster))
		if err != nil {
			err = p.explain("cannot check the keys of cluster "+cluster, err)
			s.Error, s.Denied = topology.ErrorText(err), errors.Is(err, ErrDenied)
			return s
		}
		if epoch > 0 {
			s.Epochs[cluster] = epoch
		}
	}
	return s
}

// checkCluster reads the keys of a cluster and attempts a write that always fails.
func (p *Publisher) checkCluster(ctx context.Context, k kv.Keys) (epoch uint64, err error) {
	have, err := p.read(ctx, k)
	if err != nil {
		return 0, err
	}
	var ops api.TxnOps
	for _, key := range k.All() {
		ops = append(ops, &api.TxnOp{KV: &api.KVTxnOp{Verb: api.KVCAS, Key: key, Index: impossibleIndex}})
	}
	if err := p.refuses(ctx, ops); err != nil {
		return 0, err
	}
	if p.cfg.Services {
		c := p.cfg.catalogOf(k.Cluster())
		ops = append(ops, p.cfg.catalogOps(c, map[string]instance{c.service: {nodeAddress, 1, replicaTag, 1}})...)
		if err := p.refuses(ctx, ops); err != nil {
			return 0, fmt.Errorf("`services: true` needs write access to the service %s and the node %s: %w", c.service,
				c.node, err)
		}
	}
	return kv.StoredEpoch(k, have), nil
}

// refuses returns nil if a transaction fails only because of its impossible index.
func (p *Publisher) refuses(ctx context.Context, ops api.TxnOps) error {
	switch _, err := p.write(ctx, ops); {
	case err == nil:
		return errors.New("the server accepted a check-and-set with an invalid index, so it is not a Consul server")
	case !errors.Is(err, kv.ErrConflict):
		return err
	}
	return nil
}
