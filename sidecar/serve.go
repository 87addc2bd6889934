package sidecar

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/disk"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/sites"
	"github.com/remora-ha/remora/web"
)

// Serve runs a node until ctx ends: Raft, the HTTP API, the connections to servers and ProxySQL,
// and all loops. If the start fails, it closes what it has opened. Tests may change the ports
// before the loops start.
//
// If the start fails after the file has changed, Serve tries the last configuration that worked. A
// wrong address or path can pass the validation.
func Serve(ctx context.Context, cfg config.Config, log *slog.Logger, version string, change ...func(*external.Ports)) error {
	hasStarted := false
	started := func(ports *external.Ports) {
		for _, c := range change {
			c(ports)
		}
		hasStarted = true
	}
	err := serve(ctx, cfg, log, version, started)
	if err == nil || hasStarted || ctx.Err() != nil || !cfg.HasChanged() {
		return err
	}
	last, err := config.LoadLastValid(cfg.File, err)
	if err != nil {
		return err
	}
	if err := serve(ctx, last, log, version, started); hasStarted {
		return err
	}
	return last.Invalid
}

// serve calls `started` when nothing can prevent the start any more.
func serve(ctx context.Context, cfg config.Config, log *slog.Logger, version string, started func(*external.Ports)) error {
	cfg.EnableReload()
	warnOfExposedSecrets(&cfg, log)
	ports, passwords := external.Ports{Clock: lease.SystemClock}, &logins{}
	if err := passwords.reload(&cfg); err != nil {
		return err
	}
	if err := openProxy(&cfg, &ports, passwords, log); err != nil {
		return err
	}
	if cfg.IsAgent() {
		return serveAgent(ctx, cfg, ports, passwords, log, version, started)
	}
	return serveVoter(ctx, cfg, ports, passwords, log, version, started)
}

func serveVoter(ctx context.Context, cfg config.Config, ports external.Ports, passwords *logins, log *slog.Logger,
	version string, started func(*external.Ports)) error {
	token, err := cfg.API.Token.Read()
	if err != nil {
		return fmt.Errorf("api.token: %w", err)
	}
	roleTokens, err := cfg.API.ReadRoleTokens()
	if err != nil {
		return fmt.Errorf("api.role_tokens: %w", err)
	}
	listener, err := net.Listen("tcp", cfg.API.Listen)
	if err != nil {
		return fmt.Errorf("cannot start the API listener on %s: %w", cfg.API.Listen, err)
	}
	defer listener.Close()
	if err := openStores(&cfg, &ports, log); err != nil {
		return err
	}
	webhooks, err := newWebhooks(&cfg, log)
	if err != nil {
		return err
	}
	if err := openFleet(&cfg, token, &ports, log); err != nil {
		return err
	}
	defer openServers(&ports, passwords, log)()
	ports.Commands = hooks.Runner{DataDir: cfg.DataDir}
	started(&ports)
	s := New(cfg, ports, log, version)
	s.Webhooks, passwords.specs = webhooks, s.Specs
	s.reloader.apply = func(next *config.Config) error { return s.applyFile(next, passwords) }
	if disk, ok := ports.Disk.(disk.File); ok {
		s.leaderless.load(disk)
	}
	defer s.Inherit(ports.BootID)()
	go s.reloader.onHangup(ctx)
	options := server.Options{
		Token: token, Certificates: ports.Fleet.Certified, Hosts: cfg.Hosts(), ToLeader: peerTransport(ports.Fleet),
		Metrics: s.metricsHandler(log), Pages: web.Files(), Archive: s, Files: ports.Disk,
		Now: s.sender.FleetTime, AcceptsOld: ports.Fleet.AcceptsOld, RoleTokens: roleTokens,
		Orchestrator:         cfg.API.Orchestrator != config.OrchestratorOff,
		OrchestratorReadOnly: cfg.API.Orchestrator != config.OrchestratorReadWrite,
	}
	if l := &cfg.API.ProxyLogin; l.Header != "" {
		options.ProxyLogin = &server.ProxyLogin{Header: l.Header, From: l.Networks(), RoleOf: l.RoleOf}
	}
	return runWithAPI(ctx, s, listener, server.NewHandler(s, options, log))
}

// applyFile gives the secrets and the certificates of a new file to the components.
func (s *Sidecar) applyFile(next *config.Config, passwords *logins) error {
	read, err := readPasswords(next)
	if err != nil {
		return err
	}
	if err := s.checkAccounts(next); err != nil {
		return err
	}
	settings, err := next.Access()
	if err != nil {
		return err
	}
	if settings.Method == (access.Method{}) && s.Ports.Fleet.Encrypted() {
		return errors.New("neither `secret` nor `tls` is set anymore; restart the sidecar to run without encryption")
	}
	listed := slices.DeleteFunc(settings.Members, func(m access.Member) bool { return m.Name == s.Settings.Node })
	settings.Node, settings.Members = s.Settings.Node, s.Greeter.Members()
	for _, m := range listed {
		if !slices.ContainsFunc(settings.Members, func(known access.Member) bool { return known.Name == m.Name }) {
			settings.Members = append(settings.Members, m)
		}
	}
	if err := s.Ports.Fleet.Update(settings); err != nil {
		return err
	}
	passwords.current.Store(read)
	s.tests.RetryRefused()
	return nil
}

// announceStart logs the start and tells systemd. It also keeps a copy of the configuration, which
// has now proved to work.
func announceStart(cfg *config.Config, log *slog.Logger, version string) {
	if cfg.Invalid != nil {
		log.Error("invalid configuration, using last valid copy", "error", cfg.Invalid)
	} else if err := cfg.SaveCopy(); err != nil {
		log.Warn("fallback copy of configuration not saved", "effect", "an invalid configuration file would prevent "+
			"the next start",
			"error", err)
	}
	log.Info("sidecar started", "node", cfg.Node, "version", version, "api", cfg.API.Listen, "raft", cfg.Raft.Listen)
	if err := notify("READY=1"); err != nil {
		log.Warn("systemd not notified", "error", err)
	}
}

func newWebhooks(cfg *config.Config, log *slog.Logger) (*events.Webhooks, error) {
	receivers, err := cfg.Receivers()
	if err != nil {
		return nil, err
	}
	return events.NewWebhooks(receivers, log)
}

// runWithAPI runs a node and its API until ctx ends or one of the two fails.
func runWithAPI(ctx context.Context, s *Sidecar, listener net.Listener, handler http.Handler) error {
	server, served := s.Ports.Fleet.Serve(listener, handler)
	announceStart(&s.Settings, s.Log, s.Version)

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
		err = errors.Join(err, fmt.Errorf("cannot serve the API on %s: %w", s.Settings.API.Listen, serving))
	}
	return err
}

// openProxy sets the ports that voters and agents have. It connects to nothing yet.
func openProxy(cfg *config.Config, ports *external.Ports, passwords *logins, log *slog.Logger) (err error) {
	ports.BootID, err = lease.BootID()
	if err != nil {
		return err
	}
	ports.Routes, err = proxy.OpenAcknowledged(cfg.DataDir)
	if err != nil {
		return err
	}
	if cfg.Lease.File != "" {
		ports.SaveLease, ports.ReadConfirmed = lease.SaveTo(cfg.Lease.File), proxy.ReadConfirmed(cfg.Lease.File)
	}
	if cfg.DataDir != "" {
		ports.Disk = disk.File{Dir: cfg.DataDir, HasRaft: !cfg.IsAgent()}
	}
	ports.Prober = func(cluster string, addr topology.Addr, onBreak func()) monitor.Prober {
		return probe.New(addr, passwords.adapter(cluster), cfg.Node, onBreak).WatchEvents()
	}
	if cfg.Self().Witness {
		return nil
	}
	adapter, err := cfg.ProxySQL.Adapter()
	if err != nil {
		return err
	}
	ports.Cutoff, err = proxy.NewCutoff(cfg.ProxySQL.Fencing, cfg.ProxySQL.Admin, cfg.DataDir, log)
	if err != nil {
		return err
	}
	adapter.Rules = func() proxysql.Rules { return cfg.Current().ProxySQL.Rules() }
	adapter.LatestLogin = func() (string, string) {
		p := passwords.current.Load()
		return p.proxyUser, p.proxy
	}
	broke := make(chan struct{}, 1)
	admin := proxysql.New(adapter, log, func() {
		select {
		case broke <- struct{}{}:
		default:
		}
	})
	ports.Proxy, ports.ProxyExaminer, ports.ProxyConnectionLost = admin, admin, broke
	ports.ProxyClients, ports.ProxySetup, ports.ProxyPasswords = admin, admin.Setup, admin.Passwords
	return nil
}

// openServers sets the ports that change servers. The returned function closes their connections.
func openServers(ports *external.Ports, passwords *logins, log *slog.Logger) (closeAll func()) {
	var all sync.Map // a *mysql.Servers for each cluster
	ports.Passwords = passwords.digests
	ports.LacksDNS = func(a topology.Addr) bool { return dial.LacksDNS(a.Host()) }
	ports.LoginOf = func(account string) *session.Config {
		return passwords.current.Load().adapter("", policy.Cluster{Account: account, Policy: policy.Default()})
	}
	ports.ReadSeed = func(ctx context.Context, spec policy.Cluster, a topology.Addr) topology.View {
		prober := probe.New(a, passwords.current.Load().adapter("", spec), "", nil)
		defer prober.Close()
		return prober.Probe(ctx)
	}
	ports.Adapters = func(cluster string) leader.Adapters {
		known, ok := all.Load(cluster)
		if !ok {
			servers := mysql.NewServers(passwords.adapter(cluster), log.With("cluster", cluster))
			servers.Confirm, servers.Verify = ports.Consensus.Confirm, ports.Consensus.Verify
			servers.CheckIdentity, servers.ProxyPasswords = CheckIdentity(ports, cluster), ports.ProxyPasswords
			known, _ = all.LoadOrStore(cluster, servers)
		}
		s := known.(*mysql.Servers)
		return leader.Adapters{Servers: s, Tester: s, Heartbeater: s, Reverter: s, Locator: s, Examiner: s, Querier: s,
			Provisioner: s, Tables: s, Upstream: s}
	}
	return func() {
		for _, servers := range all.Range {
			servers.(*mysql.Servers).Close()
		}
	}
}

// openFleet sets the ports to the other voters, and starts Raft.
func openFleet(cfg *config.Config, token string, ports *external.Ports, log *slog.Logger) error {
	settings, err := cfg.Access()
	if err != nil {
		return err
	}
	ports.Fleet, err = access.New(settings, log.With("part", "access"))
	if err != nil {
		return fmt.Errorf("set up sidecar authentication: %w", err)
	}
	transport := peerTransport(ports.Fleet)
	client := func(addr string) peer.Client {
		return peer.Client{Client: api.NewClient(ports.Fleet.URL(addr), token, transport)}
	}
	ports.Peer = func(addr string) leader.Peer { return client(addr) }
	ports.NodeClient = func(addr string) leader.NodeClient { return client(addr) }
	ports.SetupClient = func(addr string) external.SetupClient { return client(addr) }
	state := func() *ledger.State { return ports.Consensus.State() }
	ports.AskSite = sites.New(cfg, state, dialPeer, log).Ask
	ports.Greet = func(ctx context.Context, addr string, h peer.Hello) (peer.HelloReply, error) {
		return client(addr).Hello(ctx, h)
	}
	ports.Consensus, err = consensus.Start(consensus.Config{
		Name: cfg.Node, Bind: cfg.Raft.Listen, Advertise: cfg.Self().Raft, Dir: cfg.DataDir, Log: log.With("part", "raft"),
		Heartbeat: cfg.Raft.ElectionTimeout.D(), Election: cfg.Raft.ElectionTimeout.D(), Lease: cfg.Raft.ElectionTimeout.D(),
		Network: access.Network{Fleet: ports.Fleet, Dialer: dialPeer},
		Clock:   func() time.Duration { return ports.Clock().Boot },
	})
	return err
}

// peerTransport returns a transport that keeps its connections open.
func peerTransport(fleet *access.Fleet) *http.Transport {
	transport := fleet.Transport(dialPeer)
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 0, survey.MaxParallelRequests
	return transport
}

func dialPeer(ctx context.Context, _, address string) (net.Conn, error) {
	return dial.Follow(ctx, &net.Dialer{Timeout: 5 * time.Second}, address)
}

// checkAccounts returns an error if a server that this node has read would refuse the replication
// account of a new file.
func (s *Sidecar) checkAccounts(next *config.Config) error {
	checked := map[string]bool{}
	for name, cluster := range s.Specs().Clusters {
		isMySQL := func(v topology.View) bool { return v.State != nil && v.State.Flavor != string(gtid.MariaDB) }
		if checked[cluster.Account] || !slices.ContainsFunc(s.Observer.Views(s.Observer.Servers(name)), isMySQL) {
			continue
		}
		checked[cluster.Account] = true
		if err := next.MySQL.For(cluster.Account).CheckReplicationAccount(false); err != nil {
			return fmt.Errorf("cluster %s: %w", name, err)
		}
	}
	return nil
}
