package lab

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// ConsulServers starts servers that form one Consul, and waits until it can be written.
func (l *Lab) ConsulServers(ctx context.Context, program string, n int) (list []*Consul, _ error) {
	ctx, leave, err := l.enter(ctx)
	if err != nil {
		return nil, fmt.Errorf("start Consul: %w", err)
	}
	defer leave()
	release, err := consulRelease(ctx, program)
	if err != nil {
		return nil, err
	}
	for i := range n {
		c, err := l.newConsul(ConsulOptions{Name: fmt.Sprint("consul", i+1), Binary: program, Persistent: true, Join: list,
			servers: n}, release)
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	var starting errgroup.Group
	for _, c := range list {
		starting.Go(func() error { return c.Start(ctx) })
	}
	return list, starting.Wait()
}

// Resolve returns the sorted host:port of the SRV records that the agent's DNS has for a name. It
// has its own time limit.
func (c *Consul) Resolve(ctx context.Context, name string) (addrs []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// TCP, because an answer over UDP has at most three records.
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", c.dns)
	}}
	_, records, err := resolver.LookupSRV(ctx, "", "", name+".")
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		return nil, nil
	}
	for _, r := range records {
		host := strings.TrimSuffix(r.Target, ".")
		if digits, _, isIP := strings.Cut(host, ".addr."); isIP { // Consul's name for an IPv4 address
			n, _ := strconv.ParseUint(digits, 16, 32)
			host = net.IP(binary.BigEndian.AppendUint32(nil, uint32(n))).String()
		}
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(int(r.Port))))
	}
	slices.Sort(addrs)
	return addrs, err
}
