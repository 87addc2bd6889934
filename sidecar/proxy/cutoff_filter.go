package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// filterMethod makes the kernel reject the connections of ProxySQL's user to all servers of a
// cluster. It blocks all of them, because a ProxySQL that does not answer cannot tell which one it
// uses as the writer. The method needs nft and CAP_NET_ADMIN. ProxySQL must run as its own user, in
// this network namespace.
type filterMethod struct {
	uid     int
	timeout time.Duration
	lookUp  func(ctx context.Context, host string) ([]string, error)
}

func (filterMethod) how() CutoffResult { return CutoffResult{"packet filter", true} }

// cut blocks each server that has an address. It fails if one has none, because ProxySQL may still
// be connected there. The rules for the others stay until the release.
func (r filterMethod) cut(ctx context.Context, cluster string, servers []topology.Addr) error {
	if len(servers) == 0 {
		return fmt.Errorf("packet filter: cluster %s has no known servers", cluster)
	}
	peers, unresolved := r.resolve(ctx, servers)
	if err := r.nft(r.rules(cluster, peers)).run(ctx, "fence", cluster, servers); err != nil {
		return fmt.Errorf("packet filter: %w", err)
	}
	if unresolved != nil {
		return fmt.Errorf("packet filter: it blocks only the servers that have an address: %w", unresolved)
	}
	return nil
}

func (r filterMethod) release(ctx context.Context, cluster string) error {
	if err := r.nft(deleteTable(cluster)).run(ctx, "release", cluster, nil); err != nil {
		return fmt.Errorf("packet filter: %w", err)
	}
	return nil
}

// deleteTable returns nft commands that remove the rules of a cluster, if there are any.
func deleteTable(cluster string) string {
	table := "inet remora_" + cluster
	return fmt.Sprintf("add table %s; delete table %[1]s", table)
}

// rules returns nft commands that add the rules of a cluster in one transaction. They reset an open
// connection when it sends its next packet. Earlier addresses stay blocked, because a name may have
// lost its address since.
func (r filterMethod) rules(cluster string, peers []netip.AddrPort) string {
	table := "inet remora_" + cluster
	list := []string{
		"add table " + table, "add chain " + table + " out { type filter hook output priority -150; }",
		"flush chain " + table + " out",
	}
	for _, f := range []struct {
		name, kind string
		is4        bool
	}{{"ip", "ipv4_addr", true}, {"ip6", "ipv6_addr", false}} {
		set := "servers_" + f.name
		list = append(list, fmt.Sprintf("add set %s %s { type %s . inet_service; }", table, set, f.kind),
			fmt.Sprintf("add rule %s out meta skuid %d %s daddr . tcp dport @%s reject with tcp reset", table, r.uid, f.name, set))
		for _, p := range peers {
			if p.Addr().Is4() == f.is4 {
				list = append(list, fmt.Sprintf("add element %s %s { %s . %d }", table, set, p.Addr(), p.Port()))
			}
		}
	}
	return strings.Join(list, "; ")
}

// resolve looks all names up at once. A name server that hangs leaves half of the time to nft.
func (r filterMethod) resolve(ctx context.Context, servers []topology.Addr) (peers []netip.AddrPort, unresolved error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout/2)
	defer cancel()
	answers, failures := make([][]string, len(servers)), make([]error, len(servers))
	var running sync.WaitGroup
	for n, s := range servers {
		running.Go(func() { answers[n], failures[n] = r.lookUp(ctx, s.Host()) })
	}
	running.Wait()
	for n, s := range servers {
		before := len(peers)
		for _, text := range answers[n] {
			if ip, err := netip.ParseAddr(text); err == nil {
				peers = append(peers, netip.AddrPortFrom(ip.Unmap().WithZone(""), uint16(s.Port())))
			}
		}
		if len(peers) == before {
			failures[n] = fmt.Errorf("%s: %w", s, cmp.Or(failures[n], errors.New("the name has no address")))
		}
	}
	return peers, errors.Join(failures...)
}

func (r filterMethod) nft(rules string) command {
	return command{args: []string{"nft", rules}, timeout: r.timeout, isOwn: true}
}
