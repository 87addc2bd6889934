package orchestrator

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/moves"
	"github.com/remora-ha/remora/internal/xslices"
)

// cluster is what the leader knows of a cluster.
type cluster struct {
	*assess.Cluster
	name      string
	instances []*Instance // sorted by address
}

func (c *call) load(name string) (*cluster, error) {
	var snapshot model.Input
	if err := c.withLeader(func() (err error) {
		snapshot, err = api.GetSnapshot.Send(c.ctx, c.client, name)
		return err
	}); err != nil {
		return nil, err
	}
	isIgnored := func(server topology.Server) bool { return snapshot.Policy.Server(server.Addr).Ignore }
	snapshot.Snapshot.Servers = slices.DeleteFunc(snapshot.Snapshot.Servers, isIgnored)
	cl := &cluster{Cluster: assess.Of(&snapshot), name: name, instances: []*Instance{}}
	for _, s := range cl.Servers {
		cl.instances = append(cl.instances, instanceOf(cl.Cluster, cl.Snapshot.Server(s.Addr)))
	}
	return cl, nil
}

// find returns an instance by any of its addresses; nil if there is none.
func (cl *cluster) find(a topology.Addr) *Instance {
	a = cl.Snapshot.Resolve(a)
	i, _ := xslices.Find(cl.instances, func(i *Instance) bool { return i.addr == a })
	return i
}

func (c *call) loadAll() ([]*cluster, error) {
	const atOnce = 16 // on a follower, each cluster costs a round trip to the leader
	config, err := api.GetConfig.Send(c.ctx, c.client)
	if err != nil {
		return nil, err
	}
	list := make([]*cluster, len(config.Clusters))
	loading, ctx := errgroup.WithContext(c.ctx)
	loading.SetLimit(atOnce)
	each := *c
	each.ctx = ctx
	for n, name := range slices.Sorted(maps.Keys(config.Clusters)) {
		loading.Go(func() (err error) {
			list[n], err = each.load(name)
			return err
		})
	}
	if err := loading.Wait(); err != nil {
		return nil, err
	}
	return list, nil
}

// errUnknown is the error for an instance that no cluster has.
var errUnknown = errors.New("this instance does not belong to any known cluster")

// locate returns an instance with its cluster.
func (c *call) locate(a topology.Addr) (*cluster, *Instance, error) {
	candidates, err := make([]*cluster, 1), error(nil)
	if name := c.ClusterOf(a); name != "" {
		candidates[0], err = c.load(name)
	} else { // it may be another name of an instance
		candidates, err = c.loadAll()
	}
	if err != nil {
		return nil, nil, err
	}
	for _, cl := range candidates {
		if i := cl.find(a); i != nil {
			return cl, i, nil
		}
	}
	return nil, nil, fmt.Errorf("cannot read instance %s: %w", a, errUnknown)
}

// subject returns the instance in the first two arguments, with its cluster.
func (c *call) subject() (*cluster, *Instance, error) {
	a, err := c.addr(0)
	if err != nil {
		return nil, nil, err
	}
	return c.locate(a)
}

// hinted returns the cluster that the first n arguments name: its alias, an instance as host or
// host:port, or the host and the port of an instance. `alias` or `instance` may come before.
func (c *call) hinted(n int) (*cluster, error) {
	words := c.args[:min(n, len(c.args))]
	if len(words) > 1 && (words[0] == "alias" || words[0] == "instance") {
		words = words[1:]
	}
	hint := strings.Join(words, ":")
	if len(words) == 1 && !strings.Contains(hint, ":") {
		if cl, err := c.load(hint); !errors.Is(err, api.ErrNotFound) {
			return cl, err
		}
		hint = net.JoinHostPort(hint, "3306")
	}
	a, err := topology.ParseAddr(hint)
	if errors.Is(err, topology.ErrLongHost) {
		return nil, err
	}
	if err == nil {
		var cl *cluster
		if cl, _, err = c.locate(a); !errors.Is(err, errUnknown) {
			return cl, err
		}
	}
	// Clients compare the beginning of this text.
	return nil, fmt.Errorf("Unable to determine cluster name from %.100s", //nolint:staticcheck // see above
		strings.Join(words, "/"))
}

// scope returns the cluster that the arguments name, or all clusters without arguments.
func (c *call) scope() ([]*cluster, error) {
	if len(c.args) == 0 {
		return c.loadAll()
	}
	cl, err := c.hinted(len(c.args))
	return []*cluster{cl}, err
}

// filter returns the matching instances of some clusters.
func filter(clusters []*cluster, matches func(*Instance) bool) []*Instance {
	list := []*Instance{}
	for _, cl := range clusters {
		list = append(list, xslices.Filter(cl.instances, matches)...)
	}
	return list
}

func keysOf(list []*Instance) []Key {
	return append([]Key{}, xslices.Map(list, func(i *Instance) Key { return i.Key })...)
}

// list returns a command that lists instances of one cluster or of all, and listAll one for all.
func list(matches func(*call, *Instance) bool) func(*call) (any, error) {
	return listOf((*call).scope, matches)
}

func listAll(matches func(*call, *Instance) bool) func(*call) (any, error) {
	return listOf((*call).loadAll, matches)
}

func listOf(load func(*call) ([]*cluster, error), matches func(*call, *Instance) bool) func(*call) (any, error) {
	return func(c *call) (any, error) {
		clusters, err := load(c)
		if err != nil {
			return nil, err
		}
		return filter(clusters, func(i *Instance) bool { return matches(c, i) }), nil
	}
}

func isWritablePrimary(_ *call, i *Instance) bool {
	return string(i.addr) == i.ClusterName && !i.ReadOnly
}

func hasProblems(_ *call, i *Instance) bool { return len(i.Problems) > 0 && !i.IsDowntimed }

func (c *call) matchesSearch(i *Instance) bool {
	text := c.value("s", 0)
	return text == strconv.FormatUint(i.ServerID, 10) || slices.ContainsFunc([]string{string(i.addr), i.ClusterName,
		i.SuggestedClusterAlias, i.Version}, func(field string) bool { return strings.Contains(field, text) })
}

func (c *call) clusters() (any, error) {
	status, err := api.GetStatus.Send(c.ctx, c.client)
	names, infos := []string{}, []ClusterInfo{}
	for i := range status.Clusters {
		if s := &status.Clusters[i]; s.Primary != "" {
			names, infos = append(names, string(s.Primary)), append(infos, infoOf(s))
		}
	}
	if c.name == "clusters" {
		return names, err
	}
	return infos, err
}

func infoOf(s *api.ClusterStatus) ClusterInfo {
	isAutomatic := s.Failover == policy.Automatic && !s.Observed
	return ClusterInfo{ClusterName: string(s.Primary), ClusterAlias: s.Name, CountInstances: len(s.Servers),
		HasAutomatedMasterRecovery: isAutomatic, HasAutomatedIntermediateMasterRecovery: isAutomatic}
}

func (c *call) clusterInfo() (any, error) {
	cl, err := c.hinted(len(c.args))
	if err != nil {
		return nil, err
	}
	status, err := api.GetCluster.Send(c.ctx, c.client, cl.name)
	return infoOf(&status), err
}

func (c *call) clusterInstances() (any, error) {
	cl, err := c.hinted(len(c.args))
	if err != nil {
		return nil, err
	}
	return cl.instances, nil
}

// controlReplicas returns the replicas whose lag an online schema change should watch: all that can
// be read and have no configured delay.
func (c *call) controlReplicas() (any, error) {
	cl, err := c.hinted(len(c.args))
	if err != nil {
		return nil, err
	}
	return filter([]*cluster{cl}, func(i *Instance) bool {
		return i.isReplica() && i.IsLastCheckValid && i.SQLDelay == 0
	}), nil
}

func (c *call) primary() (any, error) {
	cl, err := c.hinted(len(c.args))
	if err != nil {
		return nil, err
	}
	if i := cl.find(cl.Snapshot.Route.Writer); i != nil {
		return i, nil
	}
	return nil, fmt.Errorf("the primary of %s is not known yet", cl.name)
}

func (c *call) instance() (any, error) {
	_, i, err := c.subject()
	return i, err
}

func (c *call) replicas() (any, error) {
	cl, source, err := c.subject()
	if err != nil {
		return nil, err
	}
	return cl.replicasOf(source), nil
}

func (cl *cluster) replicasOf(source *Instance) []*Instance {
	return filter([]*cluster{cl}, func(i *Instance) bool { return i.MasterKey == source.Key })
}

// canReplicate answers whether Remora would move a replica below a source. It needs no role that
// can change something, and also works in observe mode.
func (c *call) canReplicate() (any, error) {
	cl, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	source, err := c.addr(2)
	if err != nil {
		return nil, err
	}
	cl.Observed = false
	_, _, refusal := moves.Plan(cl.Cluster,
		[]model.Move{{Server: i.addr, Action: model.MoveRelocate, Source: source}})
	return ok(keyOf(source), "%t", refusal == nil), nil
}

// analysisCodes are the beginnings of the codes that orchestrator has. Remora has more findings,
// but monitors would take them for problems of the topology.
var analysisCodes = []string{"Dead", "Unreachable", "All", "Master", "FirstTier", "LockedSemiSync"}

const structureWarning = "StructureWarning"

// Analysis is a problem of an instance.
type Analysis struct {
	AnalyzedInstanceKey, AnalyzedInstanceMasterKey     Key
	AnalyzedInstanceDataCenter, AnalyzedInstanceRegion string
	ClusterDetails                                     ClusterInfo
	Analysis, Description                              string
	StructureAnalysis                                  []string
	IsMaster, IsDowntimed, IsActionableRecovery        bool
	LastCheckValid, IsReadOnly                         bool
	CountReplicas                                      int
	Replicas, SlaveHosts                               []Key
}

func (c *call) analysis() (any, error) {
	var only string
	if len(c.args) > 0 {
		cl, err := c.hinted(len(c.args))
		if err != nil {
			return nil, err
		}
		only = cl.name
	}
	status, err := api.GetStatus.Send(c.ctx, c.client)
	if err == nil && status.Leader != status.Node {
		err = api.ErrNoLeader // an empty list would mean that there are no problems
	}
	list := []*Analysis{}
	for i := range status.Clusters {
		if s := &status.Clusters[i]; only == "" || s.Name == only {
			list = append(list, analyze(s)...)
		}
	}
	return ok(list, "Analysis"), err
}

// analyze returns one entry for each instance with findings. Warnings about the structure belong to
// the primary.
func analyze(s *api.ClusterStatus) (list []*Analysis) {
	entry := func(a topology.Addr) *Analysis {
		if x, ok := xslices.Find(list, func(x *Analysis) bool { return x.AnalyzedInstanceKey == keyOf(a) }); ok {
			return x
		}
		list = append(list, analysisOf(s, a))
		return list[len(list)-1]
	}
	for _, f := range s.Findings { // the most urgent first
		code := cmp.Or(map[model.Code]string{"NoWriteableMaster": string(f.Code) + structureWarning}[f.Code],
			string(f.Code))
		if strings.HasSuffix(code, structureWarning) {
			if x := entry(s.Primary); !slices.Contains(x.StructureAnalysis, code) {
				x.StructureAnalysis = append(x.StructureAnalysis, code)
			}
		} else if slices.ContainsFunc(analysisCodes, func(prefix string) bool { return strings.HasPrefix(code, prefix) }) {
			if x := entry(cmp.Or(f.Server, s.Primary)); x.Description == "" {
				x.Analysis, x.Description, x.IsActionableRecovery = code, f.Message, f.Recovery != ""
			}
		}
	}
	return list
}

func analysisOf(s *api.ClusterStatus, a topology.Addr) *Analysis {
	x := &Analysis{AnalyzedInstanceKey: keyOf(a), ClusterDetails: infoOf(s), Analysis: "NoProblem", Replicas: []Key{},
		IsMaster:    a == s.Primary,
		IsDowntimed: slices.ContainsFunc(s.Downtimes, func(d model.Downtime) bool { return d.Server == a })}
	for _, i := range s.Servers {
		if i.Source == a {
			x.Replicas = append(x.Replicas, keyOf(i.Addr))
		}
		if i.Addr == a {
			x.AnalyzedInstanceMasterKey, x.AnalyzedInstanceDataCenter = keyOf(i.Source), i.DataCenter
			x.AnalyzedInstanceRegion, x.LastCheckValid, x.IsReadOnly = i.Region, i.Reach == topology.Up, i.ReadOnly
		}
	}
	x.SlaveHosts, x.CountReplicas = x.Replicas, len(x.Replicas)
	return x
}
