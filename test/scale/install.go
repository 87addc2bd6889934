package scale

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/endpoints"
	"github.com/remora-ha/remora/test/lab"
)

// patience is how long a fleet of the greatest size may take to be routed.
const patience = 10 * time.Minute

// install is a running fleet.
type install struct {
	opts     Options
	lab      *lab.Lab
	db       *endpoints.Fleet
	proxies  []*lab.Proxy
	sidecars []*lab.Process
	apis     []string
	rafts    []string
	clients  []*api.Client
	urls     []string // of the APIs
	http     *http.Client
	env      []string // of the sidecars

	stopWrites func()
	routedIn   time.Duration // from the first sidecar's start until all clusters were routed
}

// start starts everything and waits until every cluster has a route. The caller calls close.
func start(ctx context.Context, l *lab.Lab, opts Options, proxies bool) (*install, error) {
	sizes, err := opts.sizes()
	if err != nil {
		return nil, err
	}
	// One sidecar monitors each server, and three monitor each primary. The leader has another
	// session on each primary for its heartbeats. Others probe a server occasionally.
	if err := endpoints.RaiseFileLimit(uint64(opts.Servers + 3*opts.Clusters + 2_000)); err != nil {
		return nil, err
	}
	in := &install{opts: opts, lab: l, stopWrites: func() {}}
	if err := in.begin(ctx, sizes, proxies); err != nil {
		return nil, errors.Join(err, in.close())
	}
	return in, nil
}

func (in *install) begin(ctx context.Context, sizes []int, proxies bool) error {
	var err error
	if in.opts.Binary == "" {
		in.opts.say("building remora")
		in.opts.Binary, err = in.lab.BuildTool(ctx, "github.com/remora-ha/remora/cmd/remora")
		if err != nil {
			return err
		}
	}
	in.opts.say("starting %d servers in %d clusters", in.opts.Servers, in.opts.Clusters)
	in.db, err = endpoints.Start(sizes)
	if err != nil {
		return err
	}
	if !in.opts.Idle {
		in.stopWrites = every(time.Second, func() { in.db.Write(3) })
	}
	for i := range in.opts.Sidecars {
		if !proxies {
			break
		}
		p, err := in.lab.Proxy(ctx, lab.ProxyOptions{
			Name: fmt.Sprintf("proxy%d", i+1), StandIn: in.opts.StandIn, WriterHostgroup: writerHostgroup(0),
			// Else each LOAD writes all rows of all hostgroups into the log, several times.
			Variables: map[string]string{"mysql-hostgroup_manager_verbose": "0"},
		})
		if err != nil {
			return err
		}
		in.proxies = append(in.proxies, p)
	}
	began := time.Now()
	if err := in.startSidecars(ctx); err != nil {
		return err
	}
	if err := in.awaitRoutes(ctx); err != nil {
		return err
	}
	in.routedIn = time.Since(began)
	in.opts.say("all clusters are routed, %s after the sidecars' start", in.routedIn.Round(100*time.Millisecond))
	return nil
}

func (in *install) startSidecars(ctx context.Context) error {
	var nodes, clusters strings.Builder
	for i := range in.opts.Sidecars {
		raft, err := in.lab.Addr()
		if err != nil {
			return err
		}
		addr, err := in.lab.Addr()
		if err != nil {
			return err
		}
		in.apis, in.rafts = append(in.apis, addr), append(in.rafts, raft)
		fmt.Fprintf(&nodes, "  - {name: node%d, raft: %q, api: %q, witness: %t}\n", i+1, raft, addr, in.proxies == nil)
	}
	for i, c := range in.db.Clusters() {
		seeds := make([]string, len(c.Instances))
		for k, inst := range c.Instances {
			seeds[k] = fmt.Sprintf("%q", inst.Addr)
		}
		groups := ""
		if in.proxies != nil {
			groups = fmt.Sprintf(", hostgroups: {writer: %d, reader: %d}", writerHostgroup(i), writerHostgroup(i)+1)
		}
		fmt.Fprintf(&clusters, "  %s: {seeds: [%s]%s}\n", c.Name, strings.Join(seeds, ", "), groups)
	}
	secret := ""
	if os.Getenv("REMORA_LAB_PLAIN") == "" {
		secret = access.NewSecret()
	}
	if err := in.connect(secret); err != nil {
		return err
	}
	in.env = slices.Concat([]string{"REMORA_PASSWORD=endpoint", "REMORA_SECRET=" + secret,
		"REMORA_PROXYSQL_PASSWORD=" + lab.AdminUser.Password}, in.opts.Env)
	in.opts.say("starting %d sidecars, encryption between them: %t", in.opts.Sidecars, secret != "")
	for i := range in.opts.Sidecars {
		name := fmt.Sprintf("node%d", i+1)
		p, err := in.lab.Sidecar(ctx, lab.SidecarOptions{
			Name: name, Binary: in.opts.Binary, Config: in.config(i, secret != "", nodes.String(), clusters.String()),
			Env: in.env,
		})
		if err != nil {
			return fmt.Errorf("start sidecar %s: %w", name, err)
		}
		in.sidecars = append(in.sidecars, p)
	}
	return nil
}

// connect makes a client for each sidecar, with the rights of the first one.
func (in *install) connect(secret string) error {
	s := access.Settings{Node: "node1", Method: access.Method{Secret: secret}}
	for i := range in.apis {
		s.Members = append(s.Members, access.Member{Name: fmt.Sprintf("node%d", i+1),
			Addrs: []string{in.rafts[i], in.apis[i]}})
	}
	members, err := access.New(s, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	transport := members.Transport((&net.Dialer{}).DialContext)
	in.http = &http.Client{Transport: transport}
	for _, addr := range in.apis {
		in.urls = append(in.urls, members.URL(addr))
		in.clients = append(in.clients, api.NewClient(members.URL(addr), "", transport))
	}
	return nil
}

// writerHostgroup is that of the ith cluster; its readers' is the next.
func writerHostgroup(i int) int { return 10 + 2*i }

func (in *install) config(i int, encrypted bool, nodes, clusters string) string {
	proxy := ""
	if encrypted {
		proxy = "secret: {env: REMORA_SECRET}\n"
	}
	if in.proxies != nil {
		proxy += fmt.Sprintf("proxysql: {admin: %q, user: %s, password: {env: REMORA_PROXYSQL_PASSWORD}}\n",
			in.proxies[i].AdminAddr, lab.AdminUser.Name)
	}
	// These do not affect the measured values. An election on the overloaded host would distort the
	// figures.
	const raft = "raft: {election_timeout: 2s}\nlease: {report_interval: 500ms, ttl: 10s}\n"
	policy := strings.ReplaceAll(strings.TrimSpace(in.opts.Policy), "\n", "\n  ")
	if !strings.Contains(policy, "durability:") {
		policy = "durability: async\n  " + policy
	}
	return fmt.Sprintf(`node: node%d
data_dir: %q
nodes:
%smysql:
  user: remora
  password: {env: REMORA_PASSWORD}
  replication_user: repl
  replication_password: {env: REMORA_PASSWORD}
%s%slog: {level: info}
api: {orchestrator: read_only}
policy:
  detection: {interval: %s, timeout: %s, max_age: %s}
  %s
clusters:
%s`, i+1, in.dataDir(i), nodes, proxy, raft, in.opts.Interval, in.opts.Timeout, 4*in.opts.Interval,
		policy, clusters)
}

func (in *install) dataDir(i int) string {
	return filepath.Join(in.lab.Dir(), fmt.Sprintf("node%d", i+1), "data")
}

// awaitRoutes waits until every cluster has a route, and with proxies until each has applied it.
func (in *install) awaitRoutes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// With thousands of clusters, even the overview slows the leader down.
	pause := max(time.Second, time.Duration(in.opts.Clusters)*2*time.Millisecond)
	before, then := in.db.Counts(), time.Now()
	err := lab.Eventually(ctx, "every cluster is routed", pause, func() (bool, string) {
		bounded, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		f, err := api.GetFleet.Send(bounded, in.clients[0])
		if err != nil {
			return false, err.Error()
		}
		routed := 0
		state := ""
		in.manage(bounded, f.Clusters)
		for _, c := range f.Clusters {
			if c.Epoch > 0 && !c.Observed && c.Findings.Count == 0 && c.Proxies.Current == len(in.proxies) {
				routed++
			} else {
				state = c.Name + ": " + c.Summary
			}
		}
		now, span := in.db.Counts(), time.Since(then).Seconds()
		in.opts.say("%d of %d clusters are routed; %.0f logins, %.0f readings and %.0f pings a second; %s", routed,
			in.opts.Clusters,
			float64(now.Logins-before.Logins)/span, float64(now.Readings-before.Readings)/span,
			float64(now.Pings-before.Pings)/span, state)
		before, then = now, time.Now()
		return routed == in.opts.Clusters, fmt.Sprintf("%d of %d clusters are routed; %s", routed, in.opts.Clusters, state)
	})
	if err != nil {
		return fmt.Errorf("%w\n%s", err, in.sidecars[0].LogTail(20))
	}
	return nil
}

// manage ends the observe mode without the doctor, because the simulated servers have no settings.
func (in *install) manage(ctx context.Context, clusters []api.ClusterRow) {
	var managing sync.WaitGroup
	defer managing.Wait()
	slots := make(chan struct{}, 64)
	for _, c := range clusters {
		if c.Observed && c.Epoch > 0 && ctx.Err() == nil {
			slots <- struct{}{}
			managing.Go(func() {
				defer func() { <-slots }()
				// the next overview shows the result
				_, _ = api.ManageCluster.Send(ctx, in.clients[0], api.ManageRequest{Force: true}, c.Name)
			})
		}
	}
}

// status asks until a sidecar knows a leader; it says which sidecar, from 0, leads.
func (in *install) status(ctx context.Context) (s api.Status, leader int, err error) {
	for _, c := range in.clients {
		bounded, cancel := context.WithTimeout(ctx, 20*time.Second)
		s, err = api.GetStatus.Send(bounded, c)
		cancel()
		if err != nil {
			continue
		}
		for i, p := range in.sidecars {
			if p.Name == s.Leader {
				return s, i, nil
			}
		}
		err = fmt.Errorf("%s knows no leader", s.Node)
	}
	return s, 0, err
}

// settledStatus waits until there is a leader.
func (in *install) settledStatus(ctx context.Context) (s api.Status, leader int, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err = lab.Eventually(ctx, "a leader", 100*time.Millisecond, func() (bool, string) {
		var failure error
		if s, leader, failure = in.status(ctx); failure != nil {
			return false, failure.Error()
		}
		return true, ""
	})
	return s, leader, err
}

// close ends the endpoints; the processes end with the lab.
func (in *install) close() error {
	in.stopWrites()
	for _, p := range in.sidecars {
		_ = p.Kill()
	}
	if in.db == nil {
		return nil
	}
	return in.db.Close()
}

// every calls a function periodically until it is stopped. Stopping waits for the current call.
func every(d time.Duration, do func()) (stop func()) {
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(d)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
				do()
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}
