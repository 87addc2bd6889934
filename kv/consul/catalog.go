package consul

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/model/topology"
)

const (
	primaryTag, replicaTag = "primary", "replica"
	// nodeAddress is the address of a cluster's node. Consul requires one, but no host has it.
	nodeAddress = "remora.invalid"
	// agentMeta marks the services that earlier releases registered with an agent.
	agentMeta = "remora-group"
)

// instance is one server of a cluster's service.
type instance struct {
	host   string
	port   int
	tags   string // sorted, and separated by commas
	weight int
}

func (i instance) String() string {
	return fmt.Sprintf("%s as %s with weight %d", net.JoinHostPort(i.host, strconv.Itoa(i.port)), i.tags, i.weight)
}

// catalog is the service of one cluster.
type catalog struct {
	// node has no agent that could change its services, and no check that lets them expire.
	node, service string
	instances     map[string]instance // on that node, by ID
	// onAgents are the registrations of earlier releases.
	onAgents []*api.CatalogService
}

// catalogOf returns a catalog without instances. Each prefix has its own epochs and node.
func (c Config) catalogOf(cluster string) catalog {
	node := "remora-cluster-" + cluster
	if c.prefix() != DefaultPrefix {
		node += fmt.Sprintf("-%08x", crc32.ChecksumIEEE([]byte(c.prefix())))
	}
	return catalog{node: node, service: "mysql-" + cluster, instances: map[string]instance{}}
}

// instancesOf returns the instances that a document requires, by ID.
func (c catalog) instancesOf(d topology.Document) map[string]instance {
	want := map[string]instance{}
	id := func(s topology.Endpoint) string { return c.service + "-" + string(s.Address) }
	most := math.MaxUint16 // the highest weight in DNS
	for _, r := range d.Readers {
		most = max(most, r.Weight)
	}
	for _, r := range d.Readers {
		want[id(r)] = instance{r.Host, r.Port, replicaTag, max(1, int(int64(r.Weight)*math.MaxUint16/int64(most)))}
	}
	if w := d.Writer; w != nil {
		primary := instance{w.Host, w.Port, primaryTag, 1}
		if reader, ok := want[id(*w)]; ok {
			primary.tags, primary.weight = primaryTag+","+replicaTag, reader.weight
		}
		want[id(*w)] = primary
	}
	return want
}

// readCatalog reads the service of a cluster. Consul omits what the token may not read.
func (p *Publisher) readCatalog(ctx context.Context, cluster string) (catalog, error) {
	c := p.cfg.catalogOf(cluster)
	// With discovery_max_stale, an agent would otherwise return old data.
	found, _, err := p.client.Catalog().Service(c.service, "", (&api.QueryOptions{RequireConsistent: true}).WithContext(ctx))
	if err != nil {
		return c, fmt.Errorf("read the service %s: %w", c.service, err)
	}
	for _, s := range found {
		switch {
		case s == nil:
			return c, errors.New("an instance in the response is null, so the response is not from Consul")
		case strings.EqualFold(s.Node, c.node):
			c.instances[s.ServiceID] = instance{s.ServiceAddress, s.ServicePort,
				strings.Join(slices.Sorted(slices.Values(s.ServiceTags)), ","), s.ServiceWeights.Passing}
		case s.ServiceMeta[agentMeta] == cluster:
			c.onAgents = append(c.onAgents, s)
		}
	}
	return c, nil
}

// differing returns the IDs of the instances that are not as wanted. Primaries come first, so that
// they change with the keys even if the rest needs more transactions.
func (c catalog) differing(want map[string]instance) (ids []string) {
	all := maps.Clone(c.instances)
	maps.Copy(all, want)
	var others []string
	for _, id := range slices.Sorted(maps.Keys(all)) {
		switch have := c.instances[id]; {
		case have == want[id]:
		case strings.Contains(have.tags+want[id].tags, primaryTag):
			ids = append(ids, id)
		default:
			others = append(others, id)
		}
	}
	return append(ids, others...)
}

// changes describes how the catalog differs from the wanted instances.
func (c catalog) changes(cluster string, want map[string]instance) (list []topology.Change) {
	for _, id := range c.differing(want) {
		change := topology.Change{Cluster: cluster, Key: "service " + id, Missing: true, Expected: "no instance"}
		if have, ok := c.instances[id]; ok {
			change.Actual, change.Missing = have.String(), false
		}
		if wanted, ok := want[id]; ok {
			change.Expected = wanted.String()
		}
		list = append(list, change)
	}
	return list
}

// catalogOps returns the operations that leave exactly the wanted instances.
func (c Config) catalogOps(have catalog, want map[string]instance) (ops api.TxnOps) {
	add := func(verb api.ServiceOp, node, id string, i instance) {
		ops = append(ops, &api.TxnOp{Service: &api.ServiceTxnOp{Verb: verb, Node: node, Service: api.AgentService{
			ID: id, Service: have.service, Address: i.host, Port: i.port, Tags: strings.Split(i.tags, ","),
			Weights: api.AgentWeights{Passing: max(1, i.weight), Warning: 1}, Namespace: c.Namespace, Partition: c.Partition,
		}}})
	}
	if len(have.instances) == 0 && len(want) > 0 {
		ops = append(ops, &api.TxnOp{Node: &api.NodeTxnOp{Verb: api.NodeSet,
			Node: api.Node{Node: have.node, Address: nodeAddress, Datacenter: c.Datacenter, Partition: c.Partition}}})
	}
	for _, id := range have.differing(want) {
		if i, ok := want[id]; ok {
			add(api.ServiceSet, have.node, id, i)
		} else {
			add(api.ServiceDelete, have.node, id, i)
		}
	}
	for _, s := range have.onAgents {
		add(api.ServiceDelete, s.Node, cmp.Or(s.ServiceID, s.ServiceName), instance{})
	}
	return ops
}

// leaveAgent removes the registrations of earlier releases from this Publisher's agent. Other
// agents remove theirs ten minutes after the check has expired.
func (p *Publisher) leaveAgent(ctx context.Context, have catalog) {
	for _, s := range have.onAgents {
		_ = p.client.Agent().ServiceDeregisterOpts(s.ServiceID, (&api.QueryOptions{}).WithContext(ctx))
	}
}
