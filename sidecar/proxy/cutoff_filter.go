package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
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
}

func (filterMethod) how() CutoffResult { return CutoffResult{"packet filter", true} }

func (r filterMethod) cut(ctx context.Context, cluster string, servers []topology.Addr) error {
	rules, err := r.rules(ctx, cluster, servers)
	if err != nil {
		return fmt.Errorf("packet filter: %w", err)
	}
	if err := r.nft(rules).run(ctx, "fence", cluster, servers); err != nil {
		return fmt.Errorf("packet filter: %w", err)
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

// rules returns nft commands that replace the rules of a cluster in one transaction. They reset an
// open connection when it sends its next packet.
func (r filterMethod) rules(ctx context.Context, cluster string, servers []topology.Addr) (string, error) {
	if len(servers) == 0 {
		return "", fmt.Errorf("cluster %s has no known servers", cluster)
	}
	table := "inet remora_" + cluster
	list := []string{
		deleteTable(cluster), "add table " + table,
		"add chain " + table + " out { type filter hook output priority -150; }",
	}
	for _, s := range servers {
		ips, err := resolve(ctx, s.Host())
		if err != nil {
			return "", err
		}
		for _, ip := range ips {
			family := "ip"
			if ip.To4() == nil {
				family = "ip6"
			}
			list = append(list, fmt.Sprintf("add rule %s out meta skuid %d %s daddr %s tcp dport %d reject with tcp reset",
				table, r.uid, family, ip, s.Port()))
		}
	}
	slices.Sort(list[3:])
	return strings.Join(slices.Compact(list), "; "), nil
}

func resolve(ctx context.Context, host string) ([]net.IP, error) {
	if ip := net.ParseIP(host); ip != nil {
		return []net.IP{ip}, nil
	}
	addrs, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	if err != nil {
		return nil, err
	}
	if len(addrs) == 0 {
		return nil, errors.New(host + " has no address")
	}
	ips := make([]net.IP, len(addrs))
	for i, a := range addrs {
		ips[i] = a.IP
	}
	return ips, nil
}

func (r filterMethod) nft(rules string) command {
	return command{args: []string{"nft", rules}, timeout: r.timeout, isOwn: true}
}
