package applications

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// PeerOptions describe the installation of another failover tool.
type PeerOptions struct {
	Program string
	Servers lab.Spec
	// IsIsolated runs everything in a network without a way out. With a RoundTrip, each server has its
	// own host there.
	IsIsolated bool
	RoundTrip  time.Duration
}

// Peer is another failover tool with its servers and one ProxySQL, for a comparison.
type Peer struct {
	// Node is the host of the tool and of the proxy; nil for the machine itself.
	Node *lab.Host

	tool  tool
	db    *lab.Topology
	proxy *lab.Proxy
	api   string
	// pauseHook is a program that holds new writes in the proxy before a switchover.
	pauseHook string
}

// tool is what differs between the peers.
type tool interface {
	// knowsRoles returns an error until the tool could replace the primary.
	knowsRoles(ctx context.Context, primary *lab.Server) error
	// switchOver returns the duration of its request.
	switchOver(ctx context.Context, from *lab.Server) (time.Duration, error)
}

// peerServerArgs are the fastest settings for the peers. Replicas give up on a frozen primary after
// 2 s. A new primary commits without semi-sync until a replica has connected.
var peerServerArgs = []string{"--loose-slave-net-timeout=2", "--loose-rpl-semi-sync-slave-kill-conn-timeout=1"}

var peerSemiSyncArgs = []string{
	"--loose-rpl-semi-sync-master-enabled=1", "--loose-rpl-semi-sync-master-wait-no-slave=0",
	"--loose-rpl-semi-sync-source-enabled=1", "--loose-rpl-semi-sync-source-wait-no-replica=0",
}

// newPeer starts the servers and the proxy.
func newPeer(ctx context.Context, l *lab.Lab, opts PeerOptions) (p *Peer, err error) {
	p, spec := &Peer{pauseHook: filepath.Join(l.Dir(), "pause.sh")}, opts.Servers
	spec.Name, spec.Server.ExtraArgs = "peer", slices.Concat(spec.Server.ExtraArgs, peerServerArgs)
	if spec.Server.SemiSync {
		spec.Server.ExtraArgs = append(spec.Server.ExtraArgs, peerSemiSyncArgs...)
	}
	if opts.IsIsolated {
		network, err := l.SlowNetwork(ctx, opts.RoundTrip, "node", "db0", "db1", "db2")
		if err != nil {
			return nil, err
		}
		p.Node, spec.Hosts = network.Hosts[0], network.Hosts[1:]
		if opts.RoundTrip == 0 {
			spec.Hosts = slices.Repeat(network.Hosts[:1], len(spec.Hosts))
		}
	}
	p.db, err = l.Topology(ctx, spec)
	if err != nil {
		return nil, err
	}
	p.api, err = l.Addr()
	if err != nil {
		return nil, err
	}
	return p, p.startProxy(ctx, l)
}

func (p *Peer) startProxy(ctx context.Context, l *lab.Lab) error {
	variables, err := fleet.Greeting(ctx, p.db.Primary())
	if err != nil {
		return err
	}
	maps.Copy(variables, map[string]string{"mysql-query_retries_on_failure": "0", "mysql-connect_timeout_server_max": "20000",
		"mysql-auto_increment_delay_multiplex": "0", "mysql-kill_backend_connection_when_disconnect": "false"})
	servers := []lab.ProxyServer{{Hostgroup: fleet.WriterHostgroup, Addr: p.db.Primary().Addr}}
	for _, s := range p.db.Replicas() {
		servers = append(servers, lab.ProxyServer{Hostgroup: fleet.ReaderHostgroup, Addr: s.Addr})
	}
	p.proxy, err = l.Proxy(ctx, lab.ProxyOptions{Name: "peerproxy", Servers: servers, Variables: variables, Host: p.Node})
	if err != nil {
		return err
	}
	// replication-manager calls it before a failover too, and its last argument says which it is.
	const script = `#!/bin/bash
[ $# = 0 ] || [ "${!#}" = switchover ] || exit 0
exec mariadb --no-defaults --skip-ssl -h 127.0.0.1 -P %d -u %s -p%s -e "UPDATE mysql_servers
	SET status = 'OFFLINE_SOFT' WHERE hostgroup_id = %d AND status = 'ONLINE'; LOAD MYSQL SERVERS TO RUNTIME"
`
	return os.WriteFile(p.pauseHook, fmt.Appendf(nil, script, portOf(p.proxy.AdminAddr), lab.AdminUser.Name,
		lab.AdminUser.Password, fleet.WriterHostgroup), 0o700)
}

func portOf(addr string) uint16 { return netip.MustParseAddrPort(addr).Port() }

// request sends a request to the API of the tool. With a body it is a POST.
func (p *Peer) request(ctx context.Context, path, body, token string) ([]byte, error) {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://"+p.api+"/api/"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := (&http.Client{Transport: &http.Transport{DialContext: p.Node.Dial, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.300s", path, resp.Status, text)
	}
	return text, err
}

// pathOf is a server in the APIs of both tools.
func pathOf(s *lab.Server) string { return strings.Replace(s.Addr, ":", "/", 1) }

// Servers are the database servers.
func (p *Peer) Servers() *lab.Topology { return p.db }

// Proxies has the one that the tool manages.
func (p *Peer) Proxies() []*lab.Proxy { return []*lab.Proxy{p.proxy} }

// Primary is the server that accepts writes and has no source.
func (p *Peer) Primary(ctx context.Context) (*lab.Server, error) {
	for _, s := range p.db.Servers {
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

// CaughtUp waits for the other servers, and until the tool has seen their roles.
func (p *Peer) CaughtUp(ctx context.Context) error {
	primary, err := p.Primary(ctx)
	if err != nil {
		return err
	}
	pos, err := primary.Position(ctx)
	if err != nil {
		return err
	}
	for _, s := range p.db.Servers {
		if s == primary {
			continue
		}
		if err := errors.Join(s.Replicating(ctx), s.Applied(ctx, pos)); err != nil {
			return err
		}
	}
	return lab.Eventually(ctx, "the tool to know the roles", 200*time.Millisecond, func() (bool, string) {
		err := p.tool.knowsRoles(ctx, primary)
		return err == nil, fmt.Sprint(err)
	})
}

// Switchover repeats a refused request until the primary has changed.
func (p *Peer) Switchover(ctx context.Context) (took time.Duration, err error) {
	from, err := p.Primary(ctx)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = lab.Eventually(ctx, "a switchover", 500*time.Millisecond, func() (bool, string) {
		var err error
		took, err = p.tool.switchOver(ctx, from)
		now, _ := p.Primary(ctx)
		return now != nil && now != from, fmt.Sprint(err)
	})
	return took, err
}

// Fail rebuilds the old primary afterwards.
func (p *Peer) Fail(ctx context.Context, load *lab.Load, fault func(*lab.Server) error) (Restore, error) {
	from, err := p.Primary(ctx)
	if err != nil {
		return nil, err
	}
	if err := fault(from); err != nil {
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if _, err := load.First(bounded, time.Now()); err != nil {
		return nil, err
	}
	return p.rebuildStrays, from.Kill()
}

// rebuildStrays rebuilds each server that does not replicate from the primary. orchestrator can
// leave a replica with an error.
func (p *Peer) rebuildStrays(ctx context.Context) error {
	const endOfRecovery = time.Second
	select {
	case <-time.After(endOfRecovery):
	case <-ctx.Done():
	}
	primary, err := p.Primary(ctx)
	if err != nil {
		return err
	}
	for _, s := range p.db.Servers {
		r, err := s.Replica(ctx)
		isReplica := err == nil && r != nil && r.SourcePort == primary.Port
		if s == primary || (isReplica && r.IO == "Yes" && r.SQL == "Yes") {
			continue
		}
		if err := s.Renew(ctx); err != nil {
			return err
		}
		if err := s.Replicate(ctx, primary, 0); err != nil {
			return err
		}
	}
	return nil
}
