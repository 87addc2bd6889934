package sidecar

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/agent"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
)

// SupervisedVariable is set to 1 in the environment of an agent that `remora proxy supervise` runs.
const SupervisedVariable = "REMORA_SUPERVISED"

// serveAgent runs an agent until ctx ends. Then it leaves the fleet, if the file says so.
func serveAgent(ctx context.Context, cfg config.Config, ports external.Ports, passwords *logins, log *slog.Logger,
	version string, started func(*external.Ports)) error {
	if cfg.DataDir != "" {
		if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
			return fmt.Errorf("data_dir: %w", err)
		}
	}
	clients, err := DialVoters(&cfg, func() string { return passwords.current.Load().agentToken }, log)
	if err != nil {
		return err
	}
	plain, err := access.New(access.Settings{}, log) // health checks need no certificate
	if err != nil {
		return err
	}
	var listener net.Listener
	if cfg.API.Listen != "" {
		if listener, err = net.Listen("tcp", cfg.API.Listen); err != nil {
			return fmt.Errorf("cannot start the API listener on %s: %w", cfg.API.Listen, err)
		}
		defer listener.Close()
	}
	ports.SetupClient = func(addr string) external.SetupClient { return clients(addr) }
	started(&ports)
	a, err := NewAgent(cfg, ports, func(addr string) agent.Voter { return clients(addr) }, log, version)
	if err != nil {
		return err
	}
	a.IsSupervised, passwords.specs = os.Getenv(SupervisedVariable) == "1", a.Specs
	a.reloader.apply = passwords.reload
	defer a.Inherit(ports.BootID)()
	cfg.Node = a.Name()
	announceStart(&cfg, log, version)
	if listener != nil {
		health, _ := plain.Serve(listener, a.handler()) // a probe notices if it ends
		defer func() { _ = health.Close() }()
	}
	run, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { a.Run(run) })
	running.Go(func() { a.reloader.onHangup(run) })
	<-ctx.Done()
	if cfg.Current().Agent.LeaveOnStop {
		log.Info("leaving the fleet", "drain_time", cfg.Current().ProxySQL.DrainTime)
		err = a.Leave(run)
	}
	stop()
	running.Wait()
	return err
}

// DialVoters returns a function that gives an agent the client of a voter.
func DialVoters(cfg *config.Config, token func() string, log *slog.Logger) (func(addr string) peer.Client, error) {
	fleet, err := access.New(access.Settings{Method: access.Method{Files: access.Files{CA: cfg.Agent.CA}}}, log)
	if err != nil {
		return nil, fmt.Errorf("agent.ca: %w", err)
	}
	transport := fleet.Transport(dialPeer)
	return func(addr string) peer.Client {
		return peer.Client{Client: api.NewClient(fleet.URL(addr), token(), transport)}
	}, nil
}

// handler serves the health checks and the metrics of an agent. They need no token.
func (a *Agent) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/health/{check}", func(w http.ResponseWriter, r *http.Request) {
		alive, ready := a.Health()
		switch err, ok := map[string]error{"live": alive, "ready": ready}[r.PathValue("check")]; {
		case !ok:
			http.NotFound(w, r)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.Handle("GET /metrics", promhttp.HandlerFor(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		return slices.Concat(a.Lease.Metrics().Gather(), a.Local.Metrics().Gather()), nil
	}), promhttp.HandlerOpts{MaxRequestsInFlight: scrapesAtOnce}))
	return mux
}
