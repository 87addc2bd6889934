package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/proxysql"
)

// OverrideInterval is the interval at which a sidecar looks for new overrides.
const OverrideInterval = 250 * time.Millisecond

const overridePrefix, overrideSuffix = "override-", ".json"

// Overrides are the changes that an operator has made to this node's proxy with `remora proxy`.
// They are files in data_dir, so that the command, the sidecar and the watchdog agree without
// talking to each other. The zero value has none.
type Overrides struct {
	Dir     string
	changed async.Signals

	mu sync.Mutex
	of map[string]topology.Override
}

func (o *Overrides) path(cluster string) string {
	return filepath.Join(o.Dir, overridePrefix+cluster+overrideSuffix)
}

// Save stores the override of a cluster. The file is readable for the sidecar even if root writes
// it.
func (o *Overrides) Save(cluster string, override topology.Override) error {
	if strings.ContainsAny(cluster, `/\`) { // the name can come from a file of the sidecar's user
		return fmt.Errorf("invalid cluster name %q", cluster)
	}
	return atomicfile.WriteJSON(o.path(cluster), 0o644, override)
}

// Load reads all files again. It ignores damaged files, and returns their errors.
func (o *Overrides) Load() error {
	if o.Dir == "" {
		return nil
	}
	entries, err := os.ReadDir(o.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	now, failed := map[string]topology.Override{}, []error{}
	for _, e := range entries {
		name, hasPrefix := strings.CutPrefix(e.Name(), overridePrefix)
		if cluster, hasSuffix := strings.CutSuffix(name, overrideSuffix); hasPrefix && hasSuffix {
			failed = append(failed, o.read(cluster, now))
		}
	}
	o.mu.Lock()
	isSame := maps.EqualFunc(o.of, now, func(a, b topology.Override) bool { return a.At.Equal(b.At) })
	o.of = now
	o.mu.Unlock()
	if !isSame {
		o.changed.Notify()
	}
	return errors.Join(failed...)
}

func (o *Overrides) read(cluster string, into map[string]topology.Override) error {
	var override topology.Override
	raw, err := atomicfile.Read(o.path(cluster))
	if err == nil {
		err = json.Unmarshal(raw, &override)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", o.path(cluster), err)
	}
	into[cluster] = override
	return nil
}

// Of returns the override of a cluster as of the last Load; nil if there is none.
func (o *Overrides) Of(cluster string) *topology.Override {
	o.mu.Lock()
	defer o.mu.Unlock()
	if override, ok := o.of[cluster]; ok {
		return &override
	}
	return nil
}

// watchOverrides loads the overrides until ctx ends, and deletes those that the ledger has
// recorded. It does not wait for a disk that hangs.
func (p *Local) watchOverrides(ctx context.Context) {
	for p.Overrides.Dir != "" && async.Sleep(ctx, OverrideInterval) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = p.Overrides.Load() // the sidecar has reported damaged files at its start
			clusters := p.Ledger.State().Clusters
			for name := range p.Specs().Clusters {
				if o := p.Overrides.Of(name); o != nil && clusters[name].HasRecorded(o) {
					_ = os.Remove(p.Overrides.path(name)) // repeated in the next round
				}
			}
		}()
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// ApplyOverride changes a proxy as an operator has requested. `route` is the last known route, with
// an epoch that the proxy accepts.
func (d *Target) ApplyOverride(ctx context.Context, o *topology.Override, route topology.Route) (topology.Proxy,
	error) {
	if o.Mode == topology.Fenced {
		route.Mode = topology.Fenced
	} else {
		route = route.OpenTo(o.Primary)
	}
	p, err := d.Admin.Observe(ctx, route, d.Hostgroups)
	if err != nil {
		return p, err
	}
	route.Epoch = max(route.Epoch, p.NewestEpoch, 1)
	if o.Mode != topology.Fenced {
		if p, err = d.Admin.Apply(ctx, route, d.Hostgroups); errors.Is(err, proxysql.ErrStaleEpoch) && ctx.Err() == nil {
			return d.ApplyOverride(ctx, o, route) // the sidecar has applied a route since the proxy was read
		}
		return p, err
	}
	if p.Mode != topology.Fenced {
		if err = d.Admin.Fence(ctx, route.Cluster, d.Hostgroups, true); err == nil {
			_, err = d.Admin.EndSessions(ctx, d.Hostgroups, "")
		}
	}
	return topology.Proxy{Mode: topology.Fenced, NewestEpoch: p.NewestEpoch}, err
}

// Target is one cluster in a proxy.
type Target struct {
	Admin      Admin
	Hostgroups proxysql.Hostgroups
}

// followOperator keeps the proxy as an operator has set it, until the ledger has recorded that.
func (k *reconciler) followOperator(ctx context.Context, o *topology.Override, want topology.Route) time.Duration {
	if stored := k.Acknowledged.Route(k.cluster); stored.Epoch > want.Epoch {
		want = stored
	}
	k.isRouteApplied, k.fenced, k.verifiedEpoch = false, notFenced, 0
	if o.Mode == topology.Observed {
		return k.observe(ctx, want)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*k.Config.ProxySQL.Timeout.D())
	defer cancel()
	p, err := (&Target{k.Admin, k.hostgroups()}).ApplyOverride(ctx, o, want)
	p.Epoch = 0 // this is not the route that the ledger has at that epoch
	if err == nil {
		err = k.release(ctx)
	} else if o.Mode == topology.Fenced {
		err = k.cutOff(err)
	}
	if err != nil {
		k.failed(p, err)
		k.logOnce("override not applied", "override", o.String(), "error", err)
		return retryProxy
	}
	k.report(p)
	k.logOnce("override in effect", "override", o.String())
	return k.untilLook()
}
