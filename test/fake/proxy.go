package fake

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
)

const (
	A = topology.Addr("a:3306")
	B = topology.Addr("b:3306")
)

// Proxy is a ProxySQL that records the calls. If Err is set, calls return it.
type Proxy struct {
	Mu    sync.Mutex
	Now   topology.Proxy
	Calls []string
	Err   error
	// Refusal is the error for a route with an older epoch; nil: ErrStaleEpoch.
	Refusal error
}

func (p *Proxy) Call(name string) error {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Calls = append(p.Calls, name)
	return p.Err
}

func (p *Proxy) Called(name string) bool {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return slices.Contains(p.Calls, name)
}

// Routes returns how the proxy currently handles writes.
func (p *Proxy) Routes() topology.Mode {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.Now.Mode
}

func (p *Proxy) Apply(_ context.Context, r topology.Route, _ proxysql.Hostgroups) (topology.Proxy, error) {
	if err := p.Call("apply"); err != nil {
		return topology.Proxy{}, err
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	if r.Epoch < p.Now.Epoch {
		return p.Now, cmp.Or(p.Refusal, proxysql.ErrStaleEpoch)
	}
	p.Now = topology.Proxy{Epoch: r.Epoch, Writer: r.Writer, Mode: r.Mode}
	if r.IsHeld {
		p.Now.Mode = topology.Paused
	}
	return p.Now, nil
}

func (p *Proxy) Status(context.Context, topology.Route, proxysql.Hostgroups) (topology.Proxy, error) {
	if err := p.Call("status"); err != nil {
		return topology.Proxy{}, err
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.Now, nil
}

func (p *Proxy) Observe(context.Context, topology.Route, proxysql.Hostgroups) (topology.Proxy, error) {
	err := p.Call("observe")
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.Now, err
}

func (p *Proxy) Fence(_ context.Context, _ string, _ proxysql.Hostgroups, hard bool) error {
	name := "fence soft"
	if hard {
		name = "fence hard"
	}
	if err := p.Call(name); err != nil {
		return err
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Now.Mode = topology.Fenced
	return nil
}

func (p *Proxy) AllowSessionMoves(context.Context, string, bool) (bool, error) { return true, nil }

// EndTemporaryChanges has nothing to end.
func (p *Proxy) EndTemporaryChanges(context.Context) (bool, error) { return true, nil }

func (p *Proxy) AttachedSessions(context.Context, proxysql.Hostgroups) ([]proxysql.AttachedSession, error) {
	return nil, nil
}

func (p *Proxy) AdvisoryLocks(context.Context) (proxysql.Locks, error) { return proxysql.Locks{}, nil }

// HasSeenTransactions reports none.
func (p *Proxy) HasSeenTransactions(context.Context) (bool, error) { return false, nil }

func (p *Proxy) EndSessions(context.Context, proxysql.Hostgroups, topology.Addr) (int, error) {
	return 1, p.Call("end sessions")
}

func (p *Proxy) Save(context.Context, proxysql.Hostgroups) error { return p.Call("save") }

func (p *Proxy) Release(_ context.Context, _ topology.Route, _ proxysql.Hostgroups, dryRun bool) ([]string, error) {
	if dryRun {
		return []string{"remove a row"}, nil
	}
	return nil, p.Call("release proxy")
}

func (p *Proxy) Close() {}

// FrozenProxy is a Proxy that does not answer while Frozen is true.
type FrozenProxy struct {
	*Proxy
	mu     sync.Mutex
	Frozen bool
}

func (p *FrozenProxy) Freeze(frozen bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Frozen = frozen
}

func (p *FrozenProxy) hang(ctx context.Context) error {
	p.mu.Lock()
	frozen := p.Frozen
	p.mu.Unlock()
	if !frozen {
		return nil
	}
	<-ctx.Done()
	return fmt.Errorf("%w: %w", proxysql.ErrUnreachable, ctx.Err())
}

func (p *FrozenProxy) Apply(ctx context.Context, r topology.Route, hg proxysql.Hostgroups) (topology.Proxy, error) {
	if err := p.hang(ctx); err != nil {
		return topology.Proxy{}, err
	}
	return p.Proxy.Apply(ctx, r, hg)
}

func (p *FrozenProxy) Status(ctx context.Context, r topology.Route, hg proxysql.Hostgroups) (topology.Proxy, error) {
	if err := p.hang(ctx); err != nil {
		return topology.Proxy{}, err
	}
	return p.Proxy.Status(ctx, r, hg)
}

func (p *FrozenProxy) Fence(ctx context.Context, cluster string, hg proxysql.Hostgroups, hard bool) error {
	if err := p.hang(ctx); err != nil {
		return err
	}
	return p.Proxy.Fence(ctx, cluster, hg, hard)
}

const C = topology.Addr("c:3306")

// Addrs returns the addresses of n servers.
func Addrs(n int) []topology.Addr {
	addrs := make([]topology.Addr, n)
	for i := range addrs {
		addrs[i] = topology.Addr(fmt.Sprintf("10.1.%d.%d:3306", i/250, i%250))
	}
	return addrs
}

// IsPoolFull reports that the pool has no limit.
func (p *Proxy) IsPoolFull(context.Context, proxysql.Hostgroups) (bool, error) { return false, nil }
