package fleet

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/test/lab"
)

// startNetwork makes a host for each node and each server: node1, node2, …, db0, db1, ….
func (f *Fleet) startNetwork(ctx context.Context, opts *Options) (err error) {
	servers := opts.Topology.Servers
	if servers == 0 {
		servers = 3
	}
	var names []string
	for i := range opts.Nodes {
		names = append(names, fmt.Sprintf("node%d", i+1))
	}
	for i := range servers {
		names = append(names, fmt.Sprintf("db%d", i))
	}
	f.Network, err = f.Lab.SlowNetwork(ctx, opts.RoundTrip, names...)
	if err != nil {
		return err
	}
	f.Nodes = f.Network.Hosts[:opts.Nodes:opts.Nodes]
	opts.Topology.Hosts = f.Network.Hosts[opts.Nodes:]
	return f.Network.PublishNames()
}

// Load starts clients beside each proxy, on its host.
func (f *Fleet) Load(ctx context.Context, opts lab.LoadOptions) (*lab.Load, error) {
	opts.Addrs, opts.Hosts = f.ClientAddrs(), f.Nodes
	return f.Lab.Load(ctx, opts)
}
