package setup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/sidecar/config"
)

// ParseNode reads [NAME=]HOST[:PORT]. PORT is that of the API, by default 3030. Raft uses the next
// one.
func ParseNode(text, defaultName string) (config.Node, error) {
	name, addr, hasName := strings.Cut(text, "=")
	if !hasName {
		name, addr = defaultName, text
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		host, port = strings.Trim(addr, "[]"), "3030"
	}
	number, err := strconv.Atoi(port)
	n := config.Node{Name: name, API: net.JoinHostPort(host, port), Raft: net.JoinHostPort(host, strconv.Itoa(number+1))}
	if err = cmp.Or(err, config.CheckNode(n)); err != nil {
		return n, fmt.Errorf("invalid node %.100q (expected [NAME=]HOST[:PORT]): %w", text, err)
	}
	return n, nil
}

// LocalAddress returns the IP address from which this host reaches host:port. It sends nothing.
func LocalAddress(ctx context.Context, to string) (string, error) {
	conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "udp", to)
	if err != nil {
		return "", fmt.Errorf("cannot determine the address of this host: %w\n"+
			"set --address", err)
	}
	defer func() { _ = conn.Close() }()
	host, _, err := net.SplitHostPort(conn.LocalAddr().String())
	return host, err
}

// OnThisHost returns the nodes whose API has an address of this host.
func OnThisHost(ctx context.Context, nodes []config.Node) []config.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n config.Node) bool {
		host, _, _ := net.SplitHostPort(n.API)
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, "0"))
		return err != nil || listener.Close() != nil
	})
}

// IsLoopback reports whether host:port is an address of each host itself.
func IsLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
