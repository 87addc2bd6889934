package offline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/member"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/status"
)

// directTimeout limits the reading of one server by [Direct]. It includes the login.
const directTimeout = 3 * time.Second

// Direct reads the servers and this host's ProxySQL without any sidecar, for emergencies.
type Direct struct {
	cfg     *config.Config
	specs   *ledger.Specs
	servers map[string]*session.Config // by the name of the account
	admin   *proxysql.Admin            // nil on a witness
	store   proxy.Store
	// StoreError is the reason why the routes in data_dir are unknown; nil if they were read.
	StoreError error
}

// NewConfirmer returns a Confirmer that logs in to the servers as the sidecar does.
func NewConfirmer(cfg *config.Config) (*lease.Confirmer, error) {
	servers, err := readingConfig(cfg, knownSpecs(cfg), "")
	if err != nil {
		return nil, err
	}
	return lease.NewConfirmer(func(cluster string, a topology.Addr) lease.Prober {
		// The accounts and the passwords may have changed. The files are read in the background, because
		// the disk may hang.
		found := make(chan *session.Config, 1)
		async.Abandonable(context.Background(), cfg.Lease.FenceTime.D()/2, func() { found <- currentLogin(cfg, cluster) })
		current := servers
		if len(found) > 0 {
			current = cmp.Or(<-found, servers)
		}
		return probe.New(a, current, cfg.Node, nil)
	}), nil
}

// currentLogin returns the account with which the sidecar reads the servers of a cluster now; nil
// if that is unknown.
func currentLogin(cfg *config.Config, cluster string) *session.Config {
	if last, err := config.ParseLastValid(cfg.File); err == nil {
		cfg = &last
	}
	specs := knownSpecs(cfg)
	login, _ := readingConfig(cfg, specs, specs.Clusters[cluster].Account)
	return login
}

// knownSpecs returns the clusters that the sidecar has stored, or else those in its file.
func knownSpecs(cfg *config.Config) *ledger.Specs {
	if stored, err := proxy.ReadSpecs(cfg.DataDir); err == nil && cfg.DataDir != "" {
		return stored.Specs
	}
	return &ledger.Specs{Clusters: cfg.Clusters}
}

// readingConfig does not read the replication password, which only a leader needs.
func readingConfig(cfg *config.Config, specs *ledger.Specs, account string) (*session.Config, error) {
	own := cfg.MySQL.For(account)
	own.ReplicationPassword = config.Secret{}
	return cfg.Trusting(specs.Trusted).Login(own, cfg.Policy.Detection)
}

// NewDirect reads the passwords and the stored routes. It connects to nothing yet.
func NewDirect(cfg *config.Config) (*Direct, error) {
	d := &Direct{cfg: cfg, specs: knownSpecs(cfg), servers: map[string]*session.Config{}}
	for _, spec := range d.specs.Clusters {
		if d.servers[spec.Account] != nil {
			continue
		}
		var err error
		d.servers[spec.Account], err = readingConfig(cfg, d.specs, spec.Account)
		if err != nil {
			return nil, err
		}
	}
	d.store, d.StoreError = proxy.ReadStore(cfg.DataDir)
	if cfg.ProxySQL.Admin != "" && !cfg.Self().Witness {
		adapter, err := cfg.ProxySQL.Adapter()
		if err != nil {
			return nil, err
		}
		d.admin = proxysql.New(adapter, nil, nil)
	}
	return d, nil
}

// Close closes the connection to ProxySQL.
func (d *Direct) Close() {
	if d.admin != nil {
		d.admin.Close()
	}
}

// Clusters returns the name of one cluster after checking it, or all names if it is empty.
func (d *Direct) Clusters(name string) ([]string, error) {
	if name == "" {
		return d.specs.Names(), nil
	}
	if _, ok := d.specs.Clusters[name]; !ok {
		return nil, member.NoClusterError(d.specs, name)
	}
	return []string{name}, nil
}

// Read reads the servers of a cluster and this host's proxy. The route of the snapshot is the last
// that the sidecar has stored.
func (d *Direct) Read(ctx context.Context, cluster string) model.Input {
	cfg, route := d.specs.Clusters[cluster], d.store.Routes[cluster]
	known, views := d.probeAll(ctx, cluster, slices.Concat(route.Servers, cfg.Seeds))
	now := time.Now()
	route.Cluster = cluster
	s := topology.Snapshot{Cluster: cluster, TakenAt: now, Observers: []string{d.cfg.Node}, Route: route,
		Servers: topology.Merge(now, known, []string{d.cfg.Node}, views, topology.MergeOptions{
			Fresh: topology.Duration(time.Hour), Timeouts: 1,
			Members: topology.Members{Writer: route.Writer, Readers: route.Readers},
		})}
	if d.admin != nil && cfg.UsesProxy() {
		p, err := d.admin.Observe(ctx, route, cfg.Hostgroups)
		if err != nil {
			p.Error = topology.ErrorText(err)
		}
		p.Node, p.Writer, p.Override, p.Drift = d.cfg.Node, s.Resolve(p.Writer), d.store.Overrides.Of(cluster), nil
		s.Proxies = []topology.Proxy{p}
	}
	return model.Input{Version: model.InputVersion, Snapshot: s, Policy: cfg.Policy}
}

// probeAll reads some servers, then the servers that they report, and so on.
func (d *Direct) probeAll(ctx context.Context, cluster string, next []topology.Addr) (known []topology.Addr,
	views []topology.View) {
	policy, knowsMembers := d.specs.Clusters[cluster].Policy, len(d.store.Routes[cluster].Servers) > 0
	for len(next) > 0 {
		next = slices.DeleteFunc(topology.SortAddrs(next), func(a topology.Addr) bool {
			return slices.Contains(known, a) || policy.Server(a).Ignore
		})
		found := make([]topology.View, len(next))
		var reading sync.WaitGroup
		for n, a := range next {
			reading.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, directTimeout)
				defer cancel()
				found[n] = probe.ReadOnce(ctx, a, d.servers[d.specs.Clusters[cluster].Account], d.cfg.Node)
			})
		}
		reading.Wait()
		known, views, next = topology.SortAddrs(append(known, next...)), append(views, found...), nil
		for _, v := range found {
			if v.State != nil {
				next = append(next, slices.DeleteFunc(slices.Clone(v.State.Replicas),
					func(a topology.Addr) bool { return !d.cfg.Discovery.Admits(a, knowsMembers) })...)
			}
		}
	}
	return known, views
}

// readAll reads several clusters at the same time.
func (d *Direct) readAll(ctx context.Context, clusters []string) []model.Input {
	cases, limit := make([]model.Input, len(clusters)), make(async.Limit, checkup.MaxExaminations)
	var reading sync.WaitGroup
	for n, name := range clusters {
		reading.Go(func() {
			if end, ok := limit.Take(ctx); ok {
				defer end()
			}
			cases[n] = d.Read(ctx, name)
		})
	}
	reading.Wait()
	return cases
}

// Status returns the status of clusters as this host sees them.
func (d *Direct) Status(ctx context.Context, clusters []string) api.Status {
	st := api.Status{Node: d.cfg.Node, TakenAt: time.Now(), Nodes: []api.NodeStatus{}}
	var answers []*model.Availability
	for _, c := range d.readAll(ctx, clusters) {
		s := &c.Snapshot
		cs := api.ClusterStatus{
			Name: s.Cluster, State: model.StateUnknown, Epoch: s.Route.Epoch, Mode: s.Route.Mode, Proxies: s.Proxies,
			Findings: []model.Finding{}, FailoverBlockers: []model.Refusal{}, Downtimes: []model.Downtime{},
			Failover: c.Policy.Failover, Durability: c.Policy.Durability,
			Readiness: model.NewReadiness(model.ReadinessUnknown, "only the leader knows"),
		}
		cs.Primary, cs.Writes = explain.DirectWrites(assess.Of(&c))
		cs.Next = model.NextStep{Cause: cs.Writes.Cause, Actions: cs.Writes.Actions}
		cs.Message, cs.Availability = s.Cluster+": "+cs.Writes.String(), model.AvailabilityOf(s.Cluster, cs.Writes, "",
			nil)
		for _, server := range s.Servers {
			is := status.OfServer(server, topology.Route{Writer: cs.Primary}, s.TakenAt)
			if src := server.State.Source(); src != nil {
				is.Lag = src.Lag
			}
			is.ServesReads = s.Route.Serves(server.Addr)
			cs.Servers = append(cs.Servers, is)
		}
		st.Clusters, answers = append(st.Clusters, cs), append(answers, &cs.Availability)
	}
	st.Availability = model.FleetAvailability(answers)
	return st
}

// Examine checks the servers and this host's ProxySQL, as `remora doctor` does.
func (d *Direct) Examine(ctx context.Context, clusters []string) diagnostics.Report {
	adapters := map[string]leader.Adapters{}
	e := checkup.WithoutSidecar(d.cfg, d.specs, adapters)
	f := &doctor.Facts{TakenAt: time.Now(), Node: d.cfg.Node, IsDirect: true, Nodes: []doctor.Node{{Name: d.cfg.Node}}}
	for _, c := range d.readAll(ctx, clusters) {
		route, spec := c.Snapshot.Route, d.specs.Clusters[c.Snapshot.Cluster]
		// The replication password may be unreadable.
		adapter, _ := d.cfg.Trusting(d.specs.Trusted).Login(d.cfg.MySQL.For(spec.Account), spec.Policy.Detection)
		servers := mysql.NewServers(cmp.Or(adapter, d.servers[spec.Account]), nil)
		defer servers.Close()
		route.Writer, _ = explain.DirectWrites(assess.Of(&c))
		facts := e.Expected(route)
		facts.Observed = route.Mode == topology.Observed || (route.Epoch == 0 && spec.Mode == config.Observe)
		for _, s := range c.Snapshot.Servers {
			facts.Servers = append(facts.Servers, doctor.Server{Addr: s.Addr})
		}
		f.Clusters, adapters[route.Cluster] = append(f.Clusters, facts), leader.Adapters{Examiner: servers}
	}
	if d.admin != nil {
		p := d.admin.Examine(ctx)
		f.Nodes[0].Proxy, f.Hostgroups = &p, checkup.HostgroupsOf(d.specs)
		setup, _ := checkup.ReadSetup(ctx, d.cfg, d.admin.Setup, "") // p has the error of a proxy that does not answer
		f.Setups = []doctor.NodeSetup{{Node: d.cfg.Node, Setup: setup}}
	}
	e.AskServers(ctx, f)
	return doctor.Examine(f)
}

// PlanRelease returns what [Direct.Override] would change to release the proxy.
func (d *Direct) PlanRelease(ctx context.Context, c *assess.Cluster, primary topology.Addr) ([]string, error) {
	route := kind.Of(c).RouteAfterRelease(c.Snapshot.Route, primary)
	return d.admin.Release(ctx, route, d.specs.Clusters[c.Snapshot.Cluster].Hostgroups, true)
}

// Override changes this host's proxy. It first stores the override, so that a running sidecar or
// watchdog does not revert it. If only that fails, the proxy is changed and notStored says why.
func (d *Direct) Override(ctx context.Context, c *assess.Cluster, o topology.Override) (notStored, err error) {
	route := c.Snapshot.Route
	if !d.specs.Clusters[route.Cluster].UsesProxy() {
		return nil, fmt.Errorf("cluster %s has no hostgroups", route.Cluster)
	}
	notStored = d.StoreError
	if d.cfg.DataDir != "" {
		notStored = d.store.Overrides.Save(route.Cluster, o)
	}
	async.Sleep(ctx, 3*proxy.OverrideInterval)
	if len(route.Servers) == 0 { // the sidecar has stored no route
		route = decision.DirectRoute(c, cmp.Or(o.Primary, route.Writer))
	}
	target := proxy.Target{Admin: d.admin, Hostgroups: d.specs.Clusters[route.Cluster].Hostgroups}
	if o.Mode == topology.Observed {
		_, err = d.admin.Release(ctx, kind.Of(c).RouteAfterRelease(route, o.Primary), target.Hostgroups, false)
	} else {
		_, err = target.ApplyOverride(ctx, &o, route)
	}
	if err != nil {
		err = fmt.Errorf("change ProxySQL: %w", err)
	}
	return notStored, err
}
