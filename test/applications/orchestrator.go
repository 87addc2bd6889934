package applications

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Orchestrator is that of openark or Percona, with hooks that set ProxySQL, for a comparison.
type Orchestrator struct {
	db   *lab.Topology
	list []*lab.Proxy
	api  string
	// Nodes are the hosts of the proxies; nil where they run on the machine itself. orchestrator runs
	// on the first one.
	Nodes []*lab.Host
}

// StartOrchestrator starts servers, three proxies and a binary of orchestrator. MySQL 8.4 needs
// that of Percona. With a round trip, each proxy and each server has its own host. The
// settings replace those of its configuration.
func StartOrchestrator(ctx context.Context, l *lab.Lab, program string, spec lab.Spec,
	roundTrip time.Duration, settings ...map[string]any) (*Orchestrator, error) {
	nodes := make([]*lab.Host, 3)
	spec.Name = "orc"
	if roundTrip > 0 {
		network, err := l.SlowNetwork(ctx, roundTrip, "node1", "node2", "node3", "db0", "db1", "db2")
		if err != nil {
			return nil, err
		}
		nodes, spec.Hosts = network.Hosts[:3], network.Hosts[3:]
	}
	db, err := l.Topology(ctx, spec)
	if err != nil {
		return nil, err
	}
	o := &Orchestrator{db: db, Nodes: nodes}
	if err := o.startProxies(ctx, l); err != nil {
		return nil, err
	}
	o.api, err = l.Addr()
	if err != nil {
		return nil, err
	}
	config := filepath.Join(l.Dir(), "orchestrator.json")
	values := o.config(l.Dir(), spec.Server)
	for _, more := range settings {
		maps.Copy(values, more)
	}
	text, err := json.Marshal(values)
	if err != nil {
		return nil, err
	}
	hook, err := programs.ReadFile("clients/hook.sh")
	if err := errors.Join(err, os.WriteFile(config, text, 0o600),
		os.WriteFile(filepath.Join(l.Dir(), "hook.sh"), hook, 0o600)); err != nil {
		return nil, err
	}
	_, err = l.Process(ctx, lab.ProcessOptions{Name: "orchestrator", Path: program, Host: nodes[0],
		Args: []string{"--config", config, "http"}, Ready: func(ctx context.Context) (bool, string) {
			err := o.ask(ctx, "health")
			return err == nil, fmt.Sprint(err)
		}})
	if err != nil {
		return nil, err
	}
	for _, s := range db.Servers {
		if err := o.ask(ctx, "discover/"+strings.Replace(s.Addr, ":", "/", 1)); err != nil {
			return nil, err
		}
	}
	return o, nil
}

func (o *Orchestrator) startProxies(ctx context.Context, l *lab.Lab) error {
	variables, err := fleet.Greeting(ctx, o.db.Primary())
	if err != nil {
		return err
	}
	servers := []lab.ProxyServer{{Hostgroup: fleet.WriterHostgroup, Addr: o.db.Primary().Addr}}
	for _, s := range o.db.Servers {
		servers = append(servers, lab.ProxyServer{Hostgroup: fleet.ReaderHostgroup, Addr: s.Addr})
	}
	for i := range 3 {
		p, err := l.Proxy(ctx, lab.ProxyOptions{Name: fmt.Sprint("orcproxy", i), Servers: servers, Variables: variables,
			Host: o.Nodes[i], Clustered: true})
		if err != nil {
			return err
		}
		o.list = append(o.list, p)
	}
	return nil
}

func (o *Orchestrator) config(dir string, servers lab.ServerOptions) map[string]any {
	hook := func(what string) []string {
		command := "sh " + filepath.Join(dir, "hook.sh") + " " + what
		for n, p := range o.list {
			command += " " + o.Nodes[n].Addr(int(netip.MustParseAddrPort(p.AdminAddr).Port()))
		}
		return []string{command}
	}
	return map[string]any{
		"ListenAddress": o.api, "BackendDB": "sqlite", "SQLite3DataFile": filepath.Join(dir, "orchestrator.sqlite3"),
		"MySQLTopologyUser": lab.RootUser.Name, "MySQLTopologyPassword": lab.RootUser.Password,
		"ReplicationCredentialsQuery": fmt.Sprintf("SELECT '%s', '%s'", lab.ReplUser.Name, lab.ReplUser.Password),
		"HostnameResolveMethod":       "none", "MySQLHostnameResolveMethod": "", "DiscoverByShowSlaveHosts": true,
		"InstancePollSeconds": 1, "RecoveryPeriodBlockSeconds": 1, "RecoverMasterClusterFilters": []string{"*"},
		"ApplyMySQLPromotionAfterMasterFailover": true, "DelayMasterPromotionIfSQLThreadNotUpToDate": true,
		"DetectSemiSyncEnforcedQuery":  fmt.Sprint("SELECT ", servers.SemiSync),
		"UseSuperReadOnly":             servers.Flavor == lab.MySQL,
		"PreGracefulTakeoverProcesses": hook("close"), "PostMasterFailoverProcesses": hook("open"),
	}
}

// ask sends a request, and returns an error if orchestrator rejects it.
func (o *Orchestrator) ask(ctx context.Context, path string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+o.api+"/api/"+path, nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Client{Transport: &http.Transport{DialContext: o.Nodes[0].Dial, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return err
	}
	var answer struct{ Code, Message string }
	if err := json.Unmarshal(text, &answer); err != nil {
		return fmt.Errorf("%s: %s", path, text)
	}
	if answer.Code != "OK" {
		return fmt.Errorf("%s: %s", path, answer.Message)
	}
	return nil
}

// Servers are the database servers.
func (o *Orchestrator) Servers() *lab.Topology { return o.db }

// Proxies are those that the hooks set.
func (o *Orchestrator) Proxies() []*lab.Proxy { return o.list }

// Primary is the server that accepts writes and has no source.
func (o *Orchestrator) Primary(ctx context.Context) (*lab.Server, error) {
	for _, s := range o.db.Servers {
		if !s.Running() {
			continue
		}
		closed, err := s.Closed(ctx)
		if err != nil || closed {
			continue
		}
		if source, err := s.Replica(ctx); err == nil && source == nil {
			return s, nil
		}
	}
	return nil, errors.New("no server accepts writes")
}

// CaughtUp waits for the other servers.
func (o *Orchestrator) CaughtUp(ctx context.Context) error {
	p, err := o.Primary(ctx)
	if err != nil {
		return err
	}
	pos, err := p.Position(ctx)
	if err != nil {
		return err
	}
	for _, s := range o.db.Servers {
		if s != p {
			if err := errors.Join(s.Replicating(ctx), s.Applied(ctx, pos)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Switchover requests a graceful takeover, and repeats that until orchestrator knows the servers'
// new roles.
func (o *Orchestrator) Switchover(ctx context.Context) (took time.Duration, err error) {
	from, err := o.Primary(ctx)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = lab.Eventually(ctx, "graceful takeover", 500*time.Millisecond, func() (bool, string) {
		began := time.Now()
		err := o.ask(ctx, "graceful-master-takeover-auto/"+strings.Replace(from.Addr, ":", "/", 1))
		took = time.Since(began)
		now, _ := o.Primary(ctx)
		return now != nil && now != from, fmt.Sprint(err)
	})
	return took, err
}

// Fail rebuilds the old primary.
func (o *Orchestrator) Fail(ctx context.Context, load *lab.Load, fault func(*lab.Server) error) error {
	from, err := o.Primary(ctx)
	if err != nil {
		return err
	}
	if err := fault(from); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := load.First(bounded, time.Now()); err != nil {
		return err
	}
	if err := from.Kill(); err != nil {
		return err
	}
	now, err := o.Primary(ctx)
	if err != nil {
		return err
	}
	if err := from.Renew(ctx); err != nil {
		return err
	}
	return from.Replicate(ctx, now, 0)
}
