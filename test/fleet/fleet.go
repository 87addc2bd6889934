// Package fleet starts a whole Remora installation in a lab: replicating database servers, and a
// ProxySQL (or its stand-in) and a sidecar for each node. It also contains the scenarios of the
// demo, the acceptance tests and the benchmarks, seen from clients that know nothing of Remora.
package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/test/lab"
)

// Cluster is the alias of the fleet's replication cluster.
const Cluster = "main"

// The hostgroups of the cluster in every proxy.
const (
	WriterHostgroup = 10
	ReaderHostgroup = 20
)

// Options describe a fleet. The zero value has three servers and three nodes.
type Options struct {
	Topology lab.Spec
	Nodes    int  // sidecars, each with a proxy; 0 for 3
	StandIn  bool // use the stand-in even if ProxySQL is installed
	// Policy is YAML that is put under the cluster's `policy:`, such as
	// "anti_flap: 0s". Semi-sync topologies get durability: semi_sync by itself, others async.
	Policy string
	// IsStateless declares the user of the application in proxysql.stateless_users.
	IsStateless bool
	// UsesDefaults writes no durability, and leaves it to Remora's checks whether the cluster is
	// managed. Start does not wait for that.
	UsesDefaults bool
	// Commands are further entries of `commands`.
	Commands map[string]string
	// Config is YAML that is added to each sidecar's configuration, such as webhooks.
	Config string
	// Upstream is YAML in one line for the cluster's `upstream:`.
	Upstream string
	// HasNoPrimary is true if all servers are read-only, so that Start does not wait for a route.
	HasNoPrimary bool
	// Host is where all processes run; nil for the machine itself.
	Host *lab.Host
	// Variables are set in every ProxySQL, by their full name.
	Variables map[string]string
	// PrepareProxies changes the proxies before the sidecars start; nil for nothing.
	PrepareProxies func(ctx context.Context, f *Fleet) error
	// Binary is the remora program; built when empty.
	Binary string
	// AdjustSidecar changes the options of a sidecar, whose number starts at 0. It may be nil.
	AdjustSidecar func(i int, opts *lab.SidecarOptions)
	// Env is added to the sidecars' environment.
	Env []string
	// Observe has the sidecars only observe the cluster. The proxies then route it from the start, as
	// another tool would. With HAProxy there is a Consul, and no HAProxy.
	Observe bool
	// RemovesConflicts is hostgroups.remove_conflicts.
	RemovesConflicts bool
	// HAProxy adds a Consul and, on each node, an HAProxy whose configuration the
	// sidecar renders from it.
	HAProxy bool
	// ConsulOnEachNode adds a Consul with one server on each node. Each sidecar knows only its own,
	// and publishes services.
	ConsulOnEachNode bool
	// Hosts puts each node (a sidecar and its proxy) and each server on a host of its own,
	// of one network that can be cut.
	Hosts bool
	// RoundTrip is the least time that a round trip between two of these hosts takes.
	RoundTrip time.Duration
	// DefaultTimeouts keeps Remora's default timeouts also in a test that is not a long test.
	DefaultTimeouts bool
	// LeaseTTL is lease.ttl; 0 for the default.
	LeaseTTL time.Duration
	// ServerTLS encrypts replication, and the connections from the sidecars to the servers.
	ServerTLS bool
	// Unencrypted disables encryption between the sidecars. REMORA_LAB_PLAIN does so for all fleets.
	Unencrypted bool
	// Second is a second cluster, whose primary replicates from that of the first; nil for none.
	Second *lab.Spec
	// Prepare changes the servers before the sidecars start; nil for nothing.
	Prepare func(ctx context.Context, db *lab.Topology) error
}

// Fleet is a running installation.
type Fleet struct {
	Lab      *lab.Lab
	DB       *lab.Topology
	Second   *lab.Topology // nil without a second cluster
	Proxies  []*lab.Proxy
	Sidecars []*lab.Process
	APIs     []string // of the sidecars, host:port
	// SecretFile holds the fleet secret; "" where the fleet is plain.
	SecretFile string
	Binary     string
	Consul     *lab.Consul    // nil without HAProxy
	Consuls    []*lab.Consul  // one a node, with ConsulOnEachNode
	HAProxys   []*lab.HAProxy // one a node
	Network    *lab.Network   // nil without hosts
	Nodes      []*lab.Host    // of the sidecars, nil where they run on the machine itself

	opts      Options
	variables map[string]string // of each proxy
	clients   []*api.Client
	nodes     []outsideNode
	rafts     []string // host:port, one a sidecar
	keys      string   // the file with the servers' public keys
}

// Start starts all processes and waits until every proxy routes the cluster. The processes end with
// the lab.
func Start(ctx context.Context, l *lab.Lab, opts Options) (*Fleet, error) {
	if opts.Nodes == 0 {
		opts.Nodes = 3
	}
	f := &Fleet{Lab: l, Binary: opts.Binary, Nodes: make([]*lab.Host, opts.Nodes)}
	var err error
	if opts.Host != nil {
		f.Nodes = slices.Repeat([]*lab.Host{opts.Host}, opts.Nodes)
		opts.Topology.Hosts = slices.Repeat([]*lab.Host{opts.Host}, max(3, opts.Topology.Servers))
	}
	if opts.Hosts {
		if err := f.startNetwork(ctx, &opts); err != nil {
			return nil, err
		}
	}
	if f.Binary == "" {
		f.Binary, err = l.BuildTool(ctx, "github.com/remora-ha/remora/cmd/remora")
		if err != nil {
			return nil, fmt.Errorf("build remora: %w", err)
		}
	}
	f.DB, err = startServers(ctx, l, &opts)
	if err != nil {
		return nil, fmt.Errorf("start the database servers: %w", err)
	}
	if opts.Prepare != nil {
		if err := opts.Prepare(ctx, f.DB); err != nil {
			return nil, fmt.Errorf("prepare the database servers: %w", err)
		}
	}
	if err := f.startSecond(ctx, opts); err != nil {
		return nil, err
	}
	f.opts = opts
	if err := f.startProxies(ctx, &opts); err != nil {
		return nil, err
	}
	if opts.HAProxy {
		if err := f.startConsul(ctx); err != nil {
			return nil, err
		}
	}
	if opts.ConsulOnEachNode {
		if err := f.startConsuls(ctx); err != nil {
			return nil, err
		}
	}
	if err := f.startSidecars(ctx, opts); err != nil {
		return nil, err
	}
	return f, f.awaitService(ctx, opts)
}

func (f *Fleet) awaitService(ctx context.Context, opts Options) error {
	switch {
	case opts.HasNoPrimary, opts.UsesDefaults:
		return nil
	case opts.Observe:
		return f.observed(ctx)
	}
	if err := f.Managed(ctx); err != nil {
		return err
	}
	if opts.HAProxy {
		if err := f.startHAProxys(ctx); err != nil {
			return err
		}
	}
	if err := f.Converged(ctx); err != nil || !opts.Topology.Server.SemiSync {
		return err
	}
	return f.semiSyncStarted(ctx)
}

// semiSyncStarted waits until Remora has no setting left to change on the servers.
func (f *Fleet) semiSyncStarted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := lab.Eventually(ctx, "semi-sync", 20*time.Millisecond, func() (bool, string) {
		s, err := f.Status(ctx)
		c := cluster(s)
		isPending := slices.ContainsFunc(c.Findings, func(x model.Finding) bool { return x.Code == "PolicyMismatch" })
		return err == nil && !isPending, c.Message
	})
	return errors.Join(err, f.Converged(ctx))
}

func startServers(ctx context.Context, l *lab.Lab, opts *Options) (*lab.Topology, error) {
	if server := &opts.Topology.Server; opts.ServerTLS {
		cert, key, err := l.Certificate("localhost")
		if err != nil {
			return nil, err
		}
		server.ExtraArgs = slices.Concat(server.ExtraArgs, []string{"--ssl-cert=" + cert, "--ssl-key=" + key})
		server.SourceTLS = true
	}
	return l.Topology(ctx, AsInTheTutorial(opts.Topology))
}

// AsInTheTutorial gives servers the option file of the requirements. They start replication by
// themselves, and only Remora enables semi-sync.
func AsInTheTutorial(spec lab.Spec) lab.Spec {
	spec.Server.SemiSync, spec.Server.DropUnacked, spec.Server.Resumes = false, false, true
	return spec
}

// newProxy starts a proxy with the variables of the fleet.
func (f *Fleet) newProxy(ctx context.Context, o lab.ProxyOptions) (_ *lab.Proxy, err error) {
	if f.variables == nil {
		f.variables, err = Greeting(ctx, f.DB.Primary())
		if err != nil {
			return nil, err
		}
		maps.Copy(f.variables, f.opts.Variables)
	}
	o.WriterHostgroup, o.StandIn, o.Variables = WriterHostgroup, f.opts.StandIn, f.variables
	o.ServesOtherHosts = f.opts.Host != nil
	return f.Lab.Proxy(ctx, o)
}

func (f *Fleet) startProxy(ctx context.Context, i int, routed []lab.ProxyServer) (*lab.Proxy, error) {
	return f.newProxy(ctx, lab.ProxyOptions{Name: fmt.Sprintf("proxy%d", i+1), Servers: routed, Host: f.Nodes[i]})
}

func (f *Fleet) startProxies(ctx context.Context, opts *Options) error {
	var routed []lab.ProxyServer
	if opts.Observe && opts.PrepareProxies == nil {
		routed = Routed(f.DB.Primary(), f.DB.Servers)
	}
	for i := range opts.Nodes {
		p, err := f.startProxy(ctx, i, routed)
		if err != nil {
			return fmt.Errorf("start proxy %d: %w", i+1, err)
		}
		f.Proxies = append(f.Proxies, p)
	}
	if opts.PrepareProxies != nil {
		return opts.PrepareProxies(ctx, f)
	}
	return nil
}

// Routed are the rows of a proxy that another tool than Remora manages.
func Routed(primary *lab.Server, servers []*lab.Server) []lab.ProxyServer {
	rows := []lab.ProxyServer{{Hostgroup: WriterHostgroup, Addr: primary.Addr}}
	for _, s := range servers {
		if s != primary {
			rows = append(rows, lab.ProxyServer{Hostgroup: ReaderHostgroup, Addr: s.Addr})
		}
	}
	return rows
}

// observed waits until the sidecars know the primary of a cluster that they only observe, and
// report their proxies.
func (f *Fleet) observed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Eventually(ctx, "the cluster is observed", 20*time.Millisecond, func() (bool, string) {
		s, err := f.Status(ctx)
		if err != nil {
			return false, err.Error()
		}
		c := cluster(s)
		return c.Observed && c.Primary != "" && c.Writes.Possible == "yes" && len(c.Servers) == len(f.DB.Servers),
			fmt.Sprintf("%s; %s", c.Message, c.Writes)
	})
}

func (f *Fleet) startSidecars(ctx context.Context, opts Options) (err error) {
	f.keys, err = lab.PublicKeys()
	if err != nil {
		return err
	}
	var nodes strings.Builder
	for i := range opts.Nodes {
		entry, err := f.addAddresses(i)
		if err != nil {
			return err
		}
		nodes.WriteString(entry)
	}
	if err := f.startAccess(&opts); err != nil {
		return err
	}
	if err := f.connect(); err != nil {
		return err
	}
	for i := range opts.Nodes {
		if err := f.startSidecar(ctx, i, f.config(i, nodes.String(), f.DataDir(i), opts)); err != nil {
			return err
		}
	}
	return nil
}

// addAddresses reserves the ports of node i, and returns its entry in `nodes`.
func (f *Fleet) addAddresses(i int) (entry string, err error) {
	apiPort, apiErr := f.Lab.Port()
	raftPort, raftErr := f.Lab.Port()
	f.APIs, f.rafts = append(f.APIs, f.Nodes[i].Addr(apiPort)), append(f.rafts, f.Nodes[i].Addr(raftPort))
	return fmt.Sprintf("  - {name: %s, raft: %q, api: %q}\n", nodeName(i), f.rafts[i], f.APIs[i]), cmp.Or(apiErr, raftErr)
}

// Addresses returns the addresses of the API and of Raft of node i, from 0.
func (f *Fleet) Addresses(i int) []string { return []string{f.APIs[i], f.rafts[i]} }

func (f *Fleet) startSidecar(ctx context.Context, i int, config string) error {
	o := lab.SidecarOptions{Name: nodeName(i), Binary: f.Binary, Host: f.Nodes[i], Config: config,
		Env: slices.Concat(passwords, f.opts.Env)}
	if f.opts.AdjustSidecar != nil {
		f.opts.AdjustSidecar(i, &o)
	}
	p, err := f.Lab.Sidecar(ctx, o)
	if err != nil {
		return fmt.Errorf("start sidecar %s: %w", nodeName(i), err)
	}
	f.Sidecars = append(f.Sidecars, p)
	return nil
}

var inlineCommand = regexp.MustCompile(`command: ('[^']*'|"(?:[^"\\]|\\.)*")`)

// nameCommands moves the quoted command lines of a policy to a section `commands`.
func nameCommands(policy string) (named, section string) {
	n := 0
	named = inlineCommand.ReplaceAllStringFunc(policy, func(found string) string {
		n++
		section += fmt.Sprintf("  c%d:%s\n", n, strings.TrimPrefix(found, "command:"))
		return fmt.Sprintf("command: c%d", n)
	})
	return named, "commands:\n" + section
}

var passwords = []string{
	"REMORA_MYSQL_PASSWORD=" + lab.RemoraUser.Password,
	"REMORA_REPLICATION_PASSWORD=" + lab.ReplUser.Password,
	"REMORA_PROXYSQL_PASSWORD=" + lab.AdminUser.Password,
}

// Env is the environment that the watchdog and the commands need on node i, from 0.
func (f *Fleet) Env(i int) []string { return slices.Concat(passwords, f.Sidecars[i].StateEnv()) }

// StartWatchdogs starts the watchdog of each node, as its systemd unit does.
func (f *Fleet) StartWatchdogs(ctx context.Context) (dogs []*lab.Process, err error) {
	for i, s := range f.Sidecars {
		dog, err := f.Lab.Process(ctx, lab.ProcessOptions{Name: fmt.Sprint("watchdog", i+1), Path: s.Program(),
			Args: []string{"watchdog", "--config", s.ConfigFile()}, Env: f.Env(i), Host: f.Nodes[i]})
		if err != nil {
			return nil, err
		}
		dogs = append(dogs, dog)
	}
	return dogs, nil
}

func (f *Fleet) config(i int, nodes, dataDir string, opts Options) string {
	policy, commands := nameCommands(strings.TrimRight(opts.Policy, "\n"))
	for _, name := range slices.Sorted(maps.Keys(opts.Commands)) {
		commands += fmt.Sprintf("  %s: %q\n", name, opts.Commands[name])
	}
	members := commands + "nodes:\n" + nodes
	switch {
	case opts.UsesDefaults, strings.Contains(policy, "durability:"):
	case opts.Topology.Server.SemiSync:
		policy += "\ndurability: semi_sync"
	default:
		policy += "\ndurability: async"
	}
	policy = strings.ReplaceAll(strings.TrimSpace(policy), "\n", "\n      ")
	if policy == "" {
		policy = "{}"
	}
	mode, tls, upstream := "", "", ""
	if opts.Upstream != "" {
		upstream = "\n    upstream: " + opts.Upstream
	}
	if f.hasLongTimeouts() {
		members += longTimeouts
	}
	if opts.ServerTLS {
		tls = "\n  tls: {mode: required}\n  replication_tls: \"on\""
	}
	if opts.Upstream != "" {
		tls += "\n  accounts: {upstream: {replication_user: " + lab.ReplUser.Name +
			", replication_password: {env: REMORA_REPLICATION_PASSWORD}}}"
	}
	if opts.Observe {
		mode = "mode: observe\n"
	}
	return fmt.Sprintf(`node: node%d
data_dir: %q
%smysql:
  user: %s
  password: {env: REMORA_MYSQL_PASSWORD}
  replication_user: %s
  replication_password: {env: REMORA_REPLICATION_PASSWORD}
  public_keys: %q%s
discovery: {allow: ["*"]}
proxysql:
  drain_time: 100ms
  admin: %q
  user: %s
  password: {env: REMORA_PROXYSQL_PASSWORD}
  timeout: %s%s
%s
log: {level: %s}
%s%s%sclusters:
  %s:
    seeds: [%q]
    hostgroups: {writer: %d, reader: %d%s}%s
    policy:
      %s
%s`, i+1, dataDir, members, lab.RemoraUser.Name, lab.ReplUser.Name, f.keys, tls, f.Proxies[i].AdminAddr, lab.AdminUser.Name,
		f.proxyTimeout(), phrase.When(opts.IsStateless, "\n  stateless_users: [%s]", lab.AppUser.Name),
		f.leaseConfig(f.LeaseFile(i)), logLevel(), f.outside(i),
		f.access(), opts.Config+mode, Cluster, f.DB.Servers[0].Addr, WriterHostgroup, ReaderHostgroup,
		phrase.When(opts.RemovesConflicts, ", remove_conflicts: true"), upstream, policy,
		f.second())
}

// DataDir is where sidecar i, from 0, keeps its log.
func (f *Fleet) DataDir(i int) string {
	return filepath.Join(f.Lab.Dir(), fmt.Sprintf("node%d", i+1), "data", "raft")
}

func logLevel() string {
	if level := os.Getenv("REMORA_LOG_LEVEL"); level != "" {
		return level
	}
	return "info"
}

// ProxyKind returns the version of ProxySQL, or the name of the stand-in.
func (f *Fleet) ProxyKind() string { return f.Proxies[0].Kind() }

// ClientAddrs are where clients connect to the proxies.
func (f *Fleet) ClientAddrs() []string {
	addrs := make([]string, len(f.Proxies))
	for i, p := range f.Proxies {
		addrs[i] = p.ClientAddr
	}
	return addrs
}

// Greeting is the setting that makes ProxySQL tell its clients the same version as a server.
func Greeting(ctx context.Context, s *lab.Server) (variables map[string]string, err error) {
	version := ""
	if err := s.DB().QueryRowContext(ctx, "SELECT VERSION()").Scan(&version); err != nil {
		return nil, fmt.Errorf("read the servers' version: %w", err)
	}
	return map[string]string{"mysql-server_version": doctor.HandshakeVersion(version)}, nil
}

// Status asks the sidecars in turn until one that knows a leader answers.
func (f *Fleet) Status(ctx context.Context) (api.Status, error) {
	err := fmt.Errorf("no sidecar runs")
	for i, c := range f.clients {
		if i >= len(f.Sidecars) || !f.Sidecars[i].Running() || f.Sidecars[i].Frozen() {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, f.LeaseTTL()/2)
		var s api.Status
		s, err = api.GetStatus.Send(bounded, c)
		cancel()
		if err == nil && s.Leader != "" {
			return s, nil
		}
		if err == nil {
			err = fmt.Errorf("%s knows no leader", s.Node)
		}
	}
	return api.Status{}, err
}

// statusAfterElection is Status, but waits for the end of an election.
func (f *Fleet) statusAfterElection(ctx context.Context) (s api.Status, err error) {
	const election = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, election)
	defer cancel()
	err = lab.Eventually(ctx, "a leader", 50*time.Millisecond, func() (bool, string) {
		s, err = f.Status(ctx)
		return err == nil, fmt.Sprint(err)
	})
	return s, err
}

// Leader returns the current leader.
func (f *Fleet) Leader(ctx context.Context) (*lab.Process, error) {
	s, err := f.statusAfterElection(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(f.Sidecars, func(p *lab.Process) bool { return p.Name == s.Leader })
	if i < 0 {
		return nil, fmt.Errorf("the leader is %q, which is not in this fleet", s.Leader)
	}
	return f.Sidecars[i], nil
}

// Primary is the server that is routed as writer now.
func (f *Fleet) Primary(ctx context.Context) (*lab.Server, error) {
	s, err := f.statusAfterElection(ctx)
	if err != nil {
		return nil, err
	}
	p := f.DB.ByAddr(string(cluster(s).Primary))
	if p == nil {
		return nil, fmt.Errorf("the primary is %q, which is not in this fleet", cluster(s).Primary)
	}
	return p, nil
}

func cluster(s api.Status) api.ClusterStatus {
	for _, c := range s.Clusters {
		if c.Name == Cluster {
			return c
		}
	}
	return api.ClusterStatus{}
}
