package scale

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/lab"
)

// repeats is how often each request is timed.
const repeats = 5

// The requests that are timed. {cluster} is the cluster with the longest history, {server} one of
// its servers, and {id} its last recovery.
var (
	commands = []string{"version", "status", "status --json", "status {cluster}", "topology {cluster}", "doctor",
		"doctor {cluster}", "events", "recovery list", "recovery show {id}", "recovery show {id} --report", "server list",
		"node list", "operation list {cluster}", "rescued list", "config export", "config show", "config diff {config}",
		"cluster snapshot {cluster}", "sql SELECT/**/COUNT(*)FROM/**/recoveries", "server tag {cluster} {server} rack=1",
		"events --audit", "config set {cluster} anti_flap 1s --dry-run", "switchover {cluster} --dry-run",
		"switchover {cluster}"}
	paths = []string{"/v1/health", "/v1/status", "/v1/fleet", "/v1/nodes", "/v1/config", "/v1/doctor", "/v1/events",
		"/v1/events?audit=true",
		"/v1/recoveries", "/v1/recoveries/{id}", "/v1/recoveries/{id}/report", "/v1/rescued", "/v1/fleet/backup",
		"/v1/clusters/{cluster}", "/v1/clusters/{cluster}/topology", "/v1/clusters/{cluster}/trend",
		"/api/clusters-info", "/api/all-instances", "/api/masters", "/api/problems", "/api/replication-analysis",
		"/api/audit-recovery", "/api/search/{cluster}", "/api/master/{cluster}", "/api/instance/{host}/{port}",
		"/api/cluster/{cluster}", "/api/topology/{cluster}", "/metrics"}
)

// TimeInterfaces times the CLI, both APIs, the metrics and the web UI. Each cluster has had two
// switchovers, and the first one a third as many as there are clusters. The requests go to a
// follower, and those for metrics to the leader.
func TimeInterfaces(ctx context.Context, l *lab.Lab, opts Options) (r *Report, err error) {
	opts = opts.withDefaults(300, 0)
	in, err := start(ctx, l, opts, true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, in.close()) }()
	_, leader, err := in.settledStatus(ctx)
	if err != nil {
		return nil, err
	}
	names, err := in.makeHistory(ctx, leader)
	if err != nil {
		return nil, err
	}
	t := timer{install: in, report: newReport(opts), names: names, leader: leader, follower: (leader + 1) % opts.Sidecars}
	t.report.Proxies = in.proxies[0].Kind()
	if err := errors.Join(t.timePaths(ctx), t.timePages(ctx), t.timeCommands(ctx)); err != nil {
		return nil, err
	}
	usage, err := UsageOf(in.sidecars[leader].PID())
	t.report.add(t.figure("highest memory of the leader"), megabytes(usage.peak), "MB")
	return t.report, err
}

// makeHistory runs the switchovers. It returns the values for the placeholders of the requests.
func (in *install) makeHistory(ctx context.Context, leader int) (*strings.Replacer, error) {
	in.opts.say("making the history")
	var switching errgroup.Group
	switching.SetLimit(8)
	for n, c := range in.db.Clusters() {
		times := 2
		if n == 0 {
			times = in.opts.Clusters / 3
		}
		switching.Go(func() error { return in.switchOver(ctx, leader, c.Name, times) })
	}
	if err := switching.Wait(); err != nil {
		return nil, err
	}
	first := in.db.Clusters()[0]
	var list []model.Recovery
	if err := in.clients[leader].Do(ctx, http.MethodGet, "/v1/recoveries?limit=1&cluster="+first.Name, nil, &list); err != nil {
		return nil, err
	}
	server := first.Instances[0].Addr
	host, port, _ := strings.Cut(server, ":")
	return strings.NewReplacer("{cluster}", first.Name, "{server}", server, "{host}", host, "{port}", port,
		"{id}", list[0].Intent.ID, "{config}", in.sidecars[0].ConfigFile()), pause(ctx, 3*time.Second)
}

// switchOver repeats a refused request, because the previous switchover may still be ending.
func (in *install) switchOver(ctx context.Context, leader int, cluster string, times int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Eventually(ctx, "the switchovers of "+cluster, 50*time.Millisecond, func() (bool, string) {
		_, err := in.clients[leader].Recover(ctx, cluster, api.RecoveryRequest{
			Request: model.Request{ID: rand.Text(), Kind: model.KindSwitchover, By: "lab"}})
		if err == nil {
			times--
		}
		return times <= 0, fmt.Sprint(err)
	})
}

// timer sends requests to a fleet, and reports their times.
type timer struct {
	*install
	report           *Report
	names            *strings.Replacer
	leader, follower int
}

func (t timer) figure(name string) string {
	return fmt.Sprintf("%s, %d clusters", name, t.opts.Clusters)
}

// repeat times a request.
func (t timer) repeat(name string, request func() error) error {
	for range repeats {
		began := time.Now()
		if err := request(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		t.report.addTimes(t.figure(name), []time.Duration{time.Since(began)})
	}
	return nil
}

func (t timer) timePaths(ctx context.Context) (err error) {
	for _, path := range paths {
		node := t.follower
		if path == "/metrics" {
			node = t.leader
		}
		err = errors.Join(err, t.repeat("GET "+path, func() error {
			_, err := t.get(ctx, node, t.names.Replace(path))
			return err
		}))
	}
	return err
}

// get returns the answer of a sidecar.
func (in *install) get(ctx context.Context, node int, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, in.urls[node]+path, nil)
	if err != nil {
		return nil, err
	}
	res, err := in.http.Do(req)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.200s", req.URL, res.Status, body)
	}
	return body, errors.Join(err, res.Body.Close())
}

func (t timer) timeCommands(ctx context.Context) (err error) {
	for _, command := range commands {
		err = errors.Join(err, t.repeat("remora "+command, func() error { return t.typeCommand(ctx, command) }))
	}
	return err
}

func (t timer) typeCommand(ctx context.Context, command string) error {
	cmd := exec.CommandContext(ctx, t.opts.Binary, strings.Fields(t.names.Replace(command))...)
	cmd.Env = append(os.Environ(), append(t.env, "REMORA_CONFIG="+t.sidecars[t.follower].ConfigFile())...)
	out, err := cmd.CombinedOutput()
	// The simulated servers do not answer all questions of the doctor.
	if err != nil && !strings.HasPrefix(command, "doctor") {
		return fmt.Errorf("%w: %.500s", err, out)
	}
	return nil
}
