package orchestrator

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// health is what a node says about itself without a login.
type health struct {
	Node      string `json:"node"`
	IsLeader  bool   `json:"leader"`
	HasLeader bool   `json:"has_leader"`
}

func (c *call) ownHealth() (h health, err error) {
	return h, c.client.Do(c.ctx, http.MethodGet, "/v1/health", nil, &h)
}

// leaderCheck is for load balancers. The argument is the status code for other nodes.
func (c *call) leaderCheck() (any, error) {
	h, err := c.ownHealth()
	if err != nil || h.IsLeader || (h.HasLeader && c.name == "routed-leader-check") {
		return "OK", err
	}
	code, err := strconv.Atoi(c.arg(0))
	if err != nil || code < http.StatusBadRequest || code > 599 {
		code = http.StatusNotFound
	}
	return withStatus{code, "Not leader"}, nil
}

func (c *call) health() (any, error) {
	h, err := c.ownHealth()
	switch {
	case err != nil:
		return nil, err
	case !h.HasLeader:
		return nil, errors.New("unhealthy")
	case c.name == "raft-health":
		return "healthy", nil
	}
	return ok(map[string]any{"Healthy": true, "Hostname": h.Node, "IsActiveNode": h.IsLeader, "IsRaftLeader": h.IsLeader},
		"Application node is healthy"), nil
}

func (c *call) raft() (any, error) {
	h, err := c.ownHealth()
	state := "Candidate"
	if h.HasLeader {
		state = "Follower"
	}
	if h.IsLeader {
		state = "Leader"
	}
	if err != nil || c.name == "raft-state" {
		return state, err
	}
	if c.name == "status" {
		return c.health()
	}
	voters, err := c.voters()
	peers := xslices.Map(voters, func(n api.NodeStatus) string { return n.Raft })
	leader, _ := xslices.Find(voters, func(n api.NodeStatus) bool { return n.Role == "leader" })
	own, _ := xslices.Find(voters, func(n api.NodeStatus) bool { return n.Name == h.Node })
	switch c.name {
	case "raft-leader":
		return leader.Raft, err
	case "raft-peers":
		return peers, err
	}
	return map[string]any{"RaftBind": own.Raft, "RaftAdvertise": own.Raft, "State": state, "Healthy": h.HasLeader,
		"IsPartOfQuorum": h.HasLeader, "Leader": leader.Raft, "Peers": peers}, err
}

func (c *call) voters() ([]api.NodeStatus, error) {
	list, err := api.ListNodes.Send(c.ctx, c.client)
	return xslices.Filter(list.Nodes, func(n api.NodeStatus) bool { return n.Membership == "voter" }), err
}

func (c *call) transferLeadership() (any, error) {
	voters, err := c.voters()
	if err != nil {
		return nil, err
	}
	hint := c.arg(0)
	to, found := xslices.Find(voters, func(n api.NodeStatus) bool { return n.Name == hint })
	if !found {
		to, found = xslices.Find(voters, func(n api.NodeStatus) bool { return strings.Contains(n.Name+" "+n.Raft, hint) })
	}
	if !found || hint == "" {
		return nil, fmt.Errorf("no voter matches %.100s", hint)
	}
	_, err = api.TransferLeadership.Send(c.ctx, c.client, api.LeaderRequest{To: to.Name, By: by})
	return ok(hint, "%s is the leader", to.Name), err
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9]+`)

// discover adds the cluster of an unknown instance in observe mode.
func (c *call) discover() (any, error) {
	a, err := c.addr(0)
	if err != nil {
		return nil, err
	}
	_, i, err := c.locate(a)
	if errors.Is(err, errUnknown) {
		i, err = c.addCluster(strings.Trim(notInName.ReplaceAllString(string(a), "-"), "-"), a)
	}
	if err != nil {
		return nil, err
	}
	return ok(i, "Instance discovered: %s", a), nil
}

// addCluster adds a cluster, and waits until its seed was read. It removes the cluster again if the
// seed does not answer or is a replica in another cluster.
func (c *call) addCluster(name string, seed topology.Addr) (*Instance, error) {
	config, err := api.GetConfig.Send(c.ctx, c.client)
	if _, exists := config.Clusters[name]; err == nil && exists {
		err = fmt.Errorf("cluster %s already exists; to use a different name, run `remora cluster add NAME`", name)
	}
	if err != nil {
		return nil, err
	}
	added, err := api.SetConfig.Send(c.ctx, c.client, api.ConfigRequest{Version: config.Version, By: by,
		Clusters: map[string]policy.Cluster{name: {Seeds: []topology.Addr{seed}, Mode: policy.Observe,
			Policy: config.Defaults.Policy}}})
	if err != nil {
		return nil, err
	}
	i, err := c.awaitSeed(name, seed)
	if err != nil {
		_, notRemoved := api.SetConfig.Send(c.ctx, c.client, api.ConfigRequest{Version: added.Version, Remove: []string{name}, By: by})
		return nil, errors.Join(err, notRemoved)
	}
	return i, nil
}

func (c *call) awaitSeed(name string, seed topology.Addr) (i *Instance, err error) {
	const patience = 5 * time.Second
	for began := time.Now(); time.Since(began) < patience && async.Sleep(c.ctx, poll); {
		cl, err := c.load(name)
		if err != nil || cl.find(seed) == nil || !cl.find(seed).IsLastCheckValid {
			continue
		}
		source := cl.Snapshot.SourceOf(cl.find(seed).addr)
		if other := c.ClusterOf(source); other != "" && other != name {
			return nil, fmt.Errorf("%s replicates from %s in cluster %s, but Remora has not discovered it there; set "+
				"report_host on %[1]s, and check discovery.allow", seed, source, other)
		}
		i = cl.find(seed)
		if cl.PrimaryAddr != "" {
			break
		}
	}
	if i == nil {
		return nil, fmt.Errorf("cannot query instance %s; check the address, and check mysql.user and "+
			"mysql.password in the Remora configuration", seed)
	}
	return i, nil
}

func (c *call) forget() (any, error) {
	cl, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	return ok(i.Key, "Instance forgotten: %s", i.addr), api.ForgetServer.Send(c.ctx, c.client, cl.name, string(i.addr))
}

// forgetCluster removes an observed cluster. In orchestrator, the next discovery reverts this, so
// scripts do not expect it to end automatic failovers.
func (c *call) forgetCluster() (any, error) {
	cl, err := c.hinted(len(c.args))
	if err != nil {
		return nil, err
	}
	if !cl.Observed {
		return nil, fmt.Errorf("forgetting the cluster would stop automatic failover for %s; to remove it anyway, run "+
			"`remora cluster remove %[1]s`", cl.name)
	}
	config, err := api.GetConfig.Send(c.ctx, c.client)
	if err == nil {
		_, err = api.SetConfig.Send(c.ctx, c.client, api.ConfigRequest{Version: config.Version, Remove: []string{cl.name}, By: by})
	}
	return ok(nil, "Cluster forgotten: %s", cl.name), err
}

func (c *call) submitKV() (any, error) {
	clusters, err := c.scope()
	if err != nil {
		return nil, err
	}
	pairs := []map[string]string{}
	for _, cl := range slices.DeleteFunc(clusters, func(cl *cluster) bool { return cl.Observed }) {
		reply, err := c.client.KV(c.ctx, cl.name, true)
		if err != nil {
			return nil, err
		}
		for _, s := range reply.Stores {
			if s.Error != "" {
				return nil, errors.New(s.Error)
			}
		}
		primary := cl.Snapshot.Route.Writer
		for _, pair := range [][2]string{{"", string(primary)}, {"/hostname", primary.Host()},
			{"/port", strconv.Itoa(primary.Port())}} {
			pairs = append(pairs, map[string]string{"Key": reply.Stores[0].Key + pair[0], "Value": pair[1]})
		}
	}
	return ok(pairs, "Submitted %d keys", len(pairs)), nil
}
