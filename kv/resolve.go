package kv

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/dial"
)

const (
	resolveTime = 50 * time.Millisecond // a slow DNS must not delay a failover
	resolveAge  = 5 * time.Second       // older answers are refreshed
)

// resolver caches the addresses of hosts, so that a failover does not wait for DNS. The new primary
// was a reader before.
type resolver struct {
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)

	mu    sync.Mutex
	cache map[string]resolved
}

type resolved struct {
	IPs
	at time.Time
}

func newResolver() *resolver {
	return &resolver{cache: map[string]resolved{}, lookup: func(ctx context.Context, host string) ([]netip.Addr, error) {
		texts, err := dial.Lookup(ctx, host) // a slow lookup continues for the next call
		var addrs []netip.Addr
		for _, text := range texts {
			if a, err := netip.ParseAddr(text); err == nil {
				addrs = append(addrs, a)
			}
		}
		return addrs, err
	}}
}

// resolve returns the addresses of the document's primary, and caches those of its readers. It
// prefers an old answer to none.
func (r *resolver) resolve(ctx context.Context, d topology.Document) IPs {
	hosts := map[string]bool{}
	for _, s := range d.Readers {
		hosts[s.Host] = true
	}
	if d.Primary != nil {
		hosts[d.Primary.Host] = true
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTime)
	defer cancel()
	var group sync.WaitGroup
	for host := range hosts {
		if r.fresh(host) {
			continue
		}
		group.Go(func() {
			if addrs, err := r.lookup(ctx, host); err == nil && len(addrs) > 0 {
				r.learn(host, addrs)
			}
		})
	}
	group.Wait()
	if d.Primary == nil {
		return IPs{}
	}
	if ip, err := netip.ParseAddr(d.Primary.Host); err == nil {
		return choose([]netip.Addr{ip})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cache[d.Primary.Host].IPs
}

func (r *resolver) fresh(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known, ok := r.cache[host]
	return ok && time.Since(known.at) < resolveAge
}

func (r *resolver) learn(host string, addrs []netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cache[host] = resolved{choose(addrs), time.Now()}
}

// choose returns the lowest address of each kind, because resolvers return them in random order.
func choose(addrs []netip.Addr) IPs {
	chosen := IPs{Known: true}
	var v4, v6 netip.Addr
	for _, a := range addrs {
		a = a.Unmap().WithZone("")
		switch {
		case a.Is4() && (!v4.IsValid() || a.Less(v4)):
			v4, chosen.V4 = a, a.String()
		case a.Is6() && (!v6.IsValid() || a.Less(v6)):
			v6, chosen.V6 = a, a.String()
		}
	}
	return chosen
}
