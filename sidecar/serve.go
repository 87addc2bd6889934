package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/access"
	"github.com/remora-ha/remora/internal/consensus"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/internal/mysql"
	"github.com/remora-ha/remora/internal/peer"
	"github.com/remora-ha/remora/internal/server"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/publish"
	"github.com/remora-ha/remora/web"
)

// Serve runs a node until ctx ends: Raft, the HTTP API, the connections to servers and ProxySQL,
// and all loops. If the start fails, it closes what it has opened. Tests may change the ports
// before the loops start.
//
// If the start fails after the file has changed, Serve tries the last configuration that worked. A
// wrong address or path can pass the validation.
func Serve(ctx context.Context, cfg config.Config, log *slog.Logger, version string, change ...func(*Ports)) error {
	hasStarted := false
	change = append(change, func(*Ports) { hasStarted = true })
	err := serve(ctx, cfg, log, version, change)
	if err == nil || hasStarted || ctx.Err() != nil || !cfg.HasChanged() {
		return err
	}
	last, err := config.LoadLastValid(cfg.File, err)
	if err != nil {
		return err
	}
	if err := serve(ctx, last, log, version, change); hasStarted {
		return err
	}
	return last.Invalid
}

func serve(ctx context.Context, cfg config.Config, log *slog.Logger, version string, change []func(*Ports)) error {
	warnOfExposedSecrets(&cfg, log)
	token, err := cfg.API.Token.Read()
	if err != nil {
		return fmt.Errorf("api.token: %w", err)
	}
	boot, err := lease.BootID()
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", cfg.API.Listen)
	if err != nil {
		return fmt.Errorf("start the API listener on %s: %w", cfg.API.Listen, err)
	}
	defer listener.Close()
	ports := Ports{Clock: lease.SystemClock, BootID: boot}
	if cfg.Lease.File != "" {
		ports.SaveLease = lease.SaveTo(cfg.Lease.File)
	}
	if err := openStores(&cfg, &ports, log); err != nil {
		return err
	}
	if cfg.Join.Service != "" {
		if cfg.Nodes, err = join(ctx, &cfg, ports.agents(cfg.Join.Consul), log); err != nil {
			return err
		}
	}
	if ports.Routes, err = proxy.OpenAcknowledged(cfg.DataDir); err != nil {
		return err
	}
	if err := cfg.CheckHostgroups(ports.Routes.IsManaged); err != nil {
		return err
	}
	reached, err := proxy.OpenReached(cfg.DataDir, cfg.ProxySQL.Admin)
	if err != nil {
		log.Warn("last ProxySQL address not read", "error", err)
	}
	webhooks, err := newWebhooks(&cfg, log)
	if err != nil {
		return err
	}
	fleet, err := newFleet(&cfg, log)
	if err != nil {
		return err
	}
	ports.Fleet = fleet
	if err := openPorts(cfg, token, &ports, log); err != nil {
		return err
	}
	if cfg.Join.Service != "" {
		if err := saveNodes(&cfg); err != nil {
			log.Warn("fleet members not saved", "error", err)
		}
	}
	for _, c := range change {
		c(&ports)
	}
	s := New(cfg, ports, log, version)
	s.local.Reached, s.webhooks = reached, webhooks
	s.loadState()
	saveLease := s.inheritLease(boot)
	go s.access.reloadAccess(ctx)
	handler := server.NewHandler(s, server.Options{
		Token: token, Certificates: fleet.Certified, Hosts: cfg.Hosts(), ToLeader: fleet.Transport(dialPeer),
		Metrics: s.metricsHandler(log),
		Pages:   web.Files(), Archive: s,
	}, log)
	err = runWithAPI(ctx, s, fleet.Listen(listener, "api", false, maxUnknownPeers()), handler)
	saveLease()
	return err
}

// loadState reads the files of the previous process that the sidecar can do without. It also keeps
// a copy of the configuration, which has now proved to work.
func (s *Sidecar) loadState() {
	if disk, ok := s.ports.Disk.(diskFile); ok {
		s.leaderless.load(disk)
	}
	s.local.Overrides.Dir = s.cfg.DataDir
	if err := s.local.Overrides.Load(); err != nil {
		s.log.Warn("overrides not read", "error", err)
	}
	if s.cfg.Invalid != nil {
		s.log.Error("configuration is invalid, running with the last valid one", "error", s.cfg.Invalid)
	} else if err := s.cfg.SaveCopy(); err != nil {
		s.log.Warn("configuration not copied, so an invalid file would prevent the next start", "error", err)
	}
}

func newWebhooks(cfg *config.Config, log *slog.Logger) (*events.Webhooks, error) {
	receivers, err := cfg.Receivers()
	if err != nil {
		return nil, err
	}
	return events.NewWebhooks(receivers, log)
}

// lastLeaseFile is the file in data_dir in which a sidecar saves at its end how long its lease
// lasts.
const lastLeaseFile = "lease.json"

// inheritLease takes over the lease of the previous process if it has not ended. Leaders wait for
// this proxy until then anyway, so there is no reason to fence it earlier. The returned function
// saves the lease of this process for the next one.
func (s *Sidecar) inheritLease(boot string) (save func()) {
	if s.cfg.DataDir == "" || s.ports.Proxy == nil {
		return func() {}
	}
	path := filepath.Join(s.cfg.DataDir, lastLeaseFile)
	f := s.newLeaseFile(lease.SaveTo(path))
	s.lease.Inherit(max(lease.PreviousLeaseLeft(path, &s.cfg, s.ports.Clock, boot),
		lease.PreviousLeaseLeft(s.cfg.Lease.File, &s.cfg, s.ports.Clock, boot)))
	return func() {
		if err := f.Write(); err != nil {
			s.log.Warn("lease not saved", "error", err)
		}
	}
}

// runWithAPI runs a node and its API until ctx ends or one of the two fails.
func runWithAPI(ctx context.Context, s *Sidecar, listener net.Listener, handler http.Handler) error {
	server := &http.Server{
		Handler: handler, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 32 << 10,
		ConnContext: access.ConnContext,
		ErrorLog:    slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	s.log.Info("sidecar started", "node", s.cfg.Node, "version", s.version, "api", s.cfg.API.Listen,
		"raft", s.cfg.Raft.Listen)

	if err := notify("READY=1"); err != nil {
		s.log.Warn("systemd not notified", "error", err)
	}

	run, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case err := <-served: // Serve returns only after an error
			served <- err
			cancel()
		case <-run.Done():
		}
	}()
	err := s.Run(run)
	_ = server.Close()
	if serving := <-served; !errors.Is(serving, http.ErrServerClosed) {
		err = errors.Join(err, fmt.Errorf("serve the API on %s: %w", s.cfg.API.Listen, serving))
	}
	return err
}

// openPorts connects the loops with servers, ProxySQL, other sidecars and Raft.
func openPorts(cfg config.Config, token string, ports *Ports, log *slog.Logger) (err error) {
	// Clusters with the same detection settings share an adapter, because there may be thousands.
	adapters, confirm := map[policy.Detection]*mysql.Config{}, ConfirmLeadership(ports)
	ports.Testers, ports.Heartbeaters = map[string]leader.Tester{}, map[string]leader.Heartbeater{}
	ports.Servers, ports.Rescuers, ports.Locators, ports.Examiners = map[string]leader.Servers{},
		map[string]leader.Rescuer{}, map[string]leader.Locator{}, map[string]leader.Examiner{}
	for name, c := range cfg.Clusters {
		a := adapters[c.Policy.Detection]
		if a == nil {
			if a, err = cfg.MySQL.Adapter(c.Policy.Detection); err != nil {
				return err
			}
			adapters[c.Policy.Detection] = a
		}
		servers := mysql.NewServers(a, log.With("cluster", name))
		servers.Confirm = confirm
		servers.MayReceivePasswords = func(a topology.Addr) bool {
			return getsPasswords(&cfg, name, ports.Consensus.State(), a)
		}
		servers.CheckIdentity = CheckIdentity(ports, name)
		ports.Testers[name], ports.Heartbeaters[name] = servers, servers
		ports.Servers[name], ports.Rescuers[name], ports.Locators[name], ports.Examiners[name] = servers, servers, servers,
			servers
	}
	ports.Prober = func(cluster string, addr topology.Addr, onBreak func()) monitor.Prober {
		return mysql.NewProber(addr, adapters[cfg.Clusters[cluster].Policy.Detection], cfg.Node, onBreak)
	}
	if !cfg.Self().Witness {
		adapter, err := cfg.ProxySQL.Adapter()
		if err != nil {
			return err
		}
		ports.Cutoff, err = proxy.NewCutoff(cfg.ProxySQL.Fencing, cfg.ProxySQL.Admin, log)
		if err != nil {
			return err
		}
		broke := make(chan struct{}, 1)
		ports.ProxyConnectionLost = broke
		admin := proxysql.New(adapter, log, func() {
			select {
			case broke <- struct{}{}:
			default:
			}
		})
		ports.Proxy, ports.ProxyExaminer = admin, admin
	}
	ports.Commands = hooks.Runner{}
	clients := peers(cfg, ports.Fleet, token)
	ports.Peer = func(name string) leader.Peer { return peer.Client{Client: clients[name]} }
	ports.NodeClient = func(name string) leader.NodeClient { return peer.Client{Client: clients[name]} }
	if cfg.DataDir != "" {
		ports.Disk = newDiskFile(cfg.DataDir)
	}
	ports.Consensus, err = consensus.Start(raftConfig(cfg, ports.Fleet, log))
	if err != nil && ports.Proxy != nil {
		ports.Proxy.Close()
	}
	return err
}

func raftConfig(cfg config.Config, fleet *access.Fleet, log *slog.Logger) consensus.Config {
	rc := consensus.Config{
		Name: cfg.Node, Bind: cfg.Raft.Listen, Advertise: cfg.Self().Raft, Dir: cfg.DataDir, Log: log.With("part", "raft"),
		Heartbeat: cfg.Raft.Heartbeat.D(), Election: cfg.Raft.Election.D(), Lease: cfg.Raft.Lease.D(),
		Network: access.Network{Fleet: fleet, Limit: maxUnknownPeers()},
	}
	for _, n := range cfg.Nodes {
		rc.Peers = append(rc.Peers, consensus.Peer{Name: n.Name, Addr: n.Raft})
	}
	return rc.Defaults()
}

func dialPeer(ctx context.Context, _, address string) (net.Conn, error) {
	return dial.TCP(ctx, &net.Dialer{Timeout: 5 * time.Second}, address)
}

// peers creates one client for each node. The clients keep their connections open.
func peers(cfg config.Config, fleet *access.Fleet, token string) map[string]*api.Client {
	transport := fleet.Transport(dialPeer)
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 0, leader.MaxParallelRequests
	clients := map[string]*api.Client{}
	for _, n := range cfg.Nodes {
		clients[n.Name] = api.NewClient(fleet.URL(n.API), token, transport)
	}
	return clients
}

// agents returns the agents of the store with this name. Without a name it returns those of the
// first store.
func (p *Ports) agents(name string) []publish.Agent {
	for _, s := range p.Stores {
		if s.Name == name || name == "" {
			return s.Agents
		}
	}
	return nil
}

func (p *Ports) allAgents() (list []publish.Agent) {
	for _, s := range p.Stores {
		list = append(list, s.Agents...)
	}
	return list
}
