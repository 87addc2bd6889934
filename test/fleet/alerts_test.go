package fleet_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

const examples = "../../examples/prometheus/"

// alerts is a Prometheus with the example configuration and the example rules.
type alerts struct {
	url   string
	fired map[string]bool
	// isDiskFull is what a stand-in for node_exporter reports.
	isDiskFull atomic.Bool
}

// ServeHTTP serves the metrics of a database host.
func (p *alerts) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	free := 900
	if p.isDiskFull.Load() {
		free = 10
	}
	_, _ = fmt.Fprintf(w, "node_filesystem_size_bytes 1000\nnode_filesystem_avail_bytes %d\n", free)
}

// startPrometheus starts Prometheus. The only change of the rules is that alerts fire at once.
func startPrometheus(t *testing.T, ctx context.Context, f *fleet.Fleet) *alerts {
	t.Helper()
	binary, err := exec.LookPath("prometheus")
	if err != nil {
		suite.Missing(t, "the Debian package prometheus")
	}
	dir := t.TempDir()
	file := func(name, text string) string {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	example := func(name string) string {
		text, err := os.ReadFile(examples + name)
		must(t, err)
		return string(text)
	}
	admin, err := api.CreateToken.Send(ctx, f.Client(0), api.TokenRequest{Name: "admin", Role: "admin"})
	must(t, err)
	user, err := f.User(0, admin.Token)
	must(t, err)
	token, err := api.CreateToken.Send(ctx, user, api.TokenRequest{Name: "prometheus", Role: "read"})
	must(t, err)
	config := strings.NewReplacer(
		"/etc/prometheus/remora.token", file("token", token.Token),
		"/etc/prometheus/remora-ca.pem", file("ca.pem", remora(t, ctx, f, "", "secret", "ca").stdout),
		"/etc/prometheus/remora-alerts.yml", file("alerts.yml",
			regexp.MustCompile(`(?m)^ +for: .*\n| > 600`).ReplaceAllString(example("alerts.yml"), "")),
		"10.0.0.11:3030, 10.0.0.12:3030, 10.0.0.13:3030", `"`+strings.Join(f.APIs, `", "`)+`"`,
	).Replace(example("prometheus.yml"))
	port, err := f.Lab.Port()
	must(t, err)
	p := &alerts{url: fmt.Sprintf("http://127.0.0.1:%d", port), fired: map[string]bool{}}
	exporter := httptest.NewServer(p)
	t.Cleanup(exporter.Close)
	config = strings.Replace(config, "scrape_configs:\n", fmt.Sprintf("scrape_configs:\n"+
		"  - {job_name: node, static_configs: [{targets: [%q], labels: {role: database}}]}\n", exporter.Listener.Addr()), 1)
	_, err = f.Lab.Process(ctx, lab.ProcessOptions{
		Name: "prometheus", Path: binary, Args: []string{
			"--config.file", file("prometheus.yml", "global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}\n"+config),
			"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", strings.TrimPrefix(p.url, "http://"),
		},
		Ready: func(ctx context.Context) (bool, string) {
			_, err := p.get(ctx, "/-/ready")
			return err == nil, fmt.Sprint(err)
		},
	})
	must(t, err)
	return p
}

func (p *alerts) get(ctx context.Context, path string) (list []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+path, nil)
	if err != nil {
		return nil, err
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", path, res.Status)
	}
	if path == "/-/ready" {
		return nil, nil
	}
	var reply struct {
		Data struct {
			Alerts []struct {
				State  string
				Labels map[string]string
			}
		}
	}
	err = json.NewDecoder(res.Body).Decode(&reply)
	for _, a := range reply.Data.Alerts {
		if a.State == "firing" {
			list = append(list, a.Labels["alertname"])
		}
	}
	return list, err
}

// fires waits until an alert fires, or no longer fires.
func (p *alerts) fires(t *testing.T, ctx context.Context, name string, want bool) {
	t.Helper()
	eventually(t, ctx, fmt.Sprintf("%s fires: %t", name, want), func() (bool, string) {
		list, err := p.get(ctx, "/api/v1/alerts")
		return err == nil && slices.Contains(list, name) == want, fmt.Sprint(list, err)
	})
	p.fired[name] = p.fired[name] || want
}

// Each alert of the examples fires when its cause is produced, and ends with it.
func TestEveryAlertFiresForItsCause(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	receiver := &webhook{}
	server := httptest.NewServer(receiver)
	defer server.Close()
	f, err := fleet.Start(ctx, newLab(t, lab.Options{Logf: t.Logf}), fleet.Options{
		Policy: "anti_flap: 0s\nrepair: {stopped: leave}\nhooks:\n  before_failover:\n    - {command: 'true'}",
		Config: "webhooks:\n  - {name: test, url: " + server.URL + "}\n"})
	must(t, err)
	p := startPrometheus(t, ctx, f)
	primary, err := f.Primary(ctx)
	must(t, err)
	replicas := slices.DeleteFunc(slices.Clone(f.DB.Servers), func(s *lab.Server) bool { return s == primary })

	for _, name := range []string{"RemoraNoLeader", "RemoraWritesBlocked", "RemoraFinding"} {
		p.fires(t, ctx, name, false)
	}
	p.fires(t, ctx, "RemoraReadinessWarning", true) // the hook has never run
	must(t, f.Proxies[2].Kill())
	p.fires(t, ctx, "RemoraWritesPartlyBlocked", true)
	must(t, f.Proxies[2].Start(ctx))
	p.fires(t, ctx, "RemoraWritesPartlyBlocked", false)

	p.fires(t, ctx, "RemoraWebhookFails", false)
	receiver.set(true)
	remora(t, ctx, f, "", "pause", fleet.Cluster, "--reason", "test").want(t, 0)
	p.fires(t, ctx, "RemoraPaused", true)
	p.fires(t, ctx, "RemoraWebhookFails", true)
	receiver.set(false)
	p.fires(t, ctx, "RemoraWebhookFails", false)
	remora(t, ctx, f, "", "resume", fleet.Cluster).want(t, 0)
	p.fires(t, ctx, "RemoraPaused", false)
	p.stallsAppliers(t, ctx, replicas)

	for _, s := range replicas {
		must(t, s.Kill())
	}
	p.fires(t, ctx, "RemoraFinding", true)
	p.fires(t, ctx, "RemoraNotReady", true)
	must(t, primary.Kill())
	p.fires(t, ctx, "RemoraWritesBlocked", true)
	for _, s := range f.DB.Servers {
		must(t, s.Start(ctx))
	}
	for _, s := range replicas {
		must(t, s.StartReplication(ctx))
	}
	must(t, f.Converged(ctx))
	p.fires(t, ctx, "RemoraWritesBlocked", false)

	p.losesTransactions(t, ctx, f)
	p.fires(t, ctx, "RemoraFailover", true)

	p.fires(t, ctx, "RemoraDatabaseDiskFills", false)
	p.isDiskFull.Store(true)
	p.fires(t, ctx, "RemoraDatabaseDiskFills", true)
	p.leavesThePrimaryAlone(t, ctx, f)

	must(t, f.Sidecars[0].Kill())
	must(t, f.Sidecars[1].Kill())
	p.fires(t, ctx, "RemoraNoLeader", true)

	text, err := os.ReadFile(examples + "alerts.yml")
	must(t, err)
	for _, m := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(string(text), -1) {
		if !p.fired[m[1]] {
			t.Errorf("the test does not produce the cause of %s", m[1])
		}
	}
}

// losesTransactions forces a failover while the replicas lack transactions of the primary.
func (p *alerts) losesTransactions(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	primary, err := f.Primary(ctx)
	must(t, err)
	for _, s := range f.DB.Servers {
		if s != primary {
			must(t, s.StopReplication(ctx))
		}
	}
	_, err = primary.DB().ExecContext(ctx, "CREATE DATABASE only_on_the_old_primary")
	must(t, err)
	remora(t, ctx, f, "", "pause", fleet.Cluster, "--reason", "test").want(t, 0)
	must(t, primary.Kill())
	p.fires(t, ctx, "RemoraWritesBlocked", true)
	remora(t, ctx, f, "", "failover", fleet.Cluster, "--yes").want(t, 0)
	remora(t, ctx, f, "", "resume", fleet.Cluster).want(t, 0)
	p.fires(t, ctx, "RemoraLossPossible", true)
	must(t, primary.Start(ctx))
	p.fires(t, ctx, "RemoraTransactionsLost", true)
	p.fires(t, ctx, "RemoraLossPossible", false)
	remora(t, ctx, f, "", "recovery", "ack", fleet.Cluster).want(t, 0)
	p.fires(t, ctx, "RemoraTransactionsLost", false)
}

// leavesThePrimaryAlone kills the other servers, and then asks for semi-sync with `degrade`.
func (p *alerts) leavesThePrimaryAlone(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	p.fires(t, ctx, "RemoraPrimaryAlone", false)
	primary, err := f.Primary(ctx)
	must(t, err)
	for _, s := range f.DB.Servers {
		if s != primary {
			must(t, s.Kill())
		}
	}
	remora(t, ctx, f, "", "config", "set", fleet.Cluster, "semi_sync.blocked", "degrade").want(t, 0)
	remora(t, ctx, f, "", "config", "set", fleet.Cluster, "durability", "semi_sync").want(t, 0)
	p.fires(t, ctx, "RemoraPrimaryAlone", true)
}

// stallsAppliers locks a table on all replicas for longer than max_failover_time.
func (p *alerts) stallsAppliers(t *testing.T, ctx context.Context, replicas []*lab.Server) {
	t.Helper()
	var sessions []*sql.Conn
	for _, s := range replicas {
		session, err := s.DB().Conn(ctx)
		must(t, err)
		_, err = session.ExecContext(ctx, "LOCK TABLES remora.heartbeat READ")
		must(t, err)
		sessions = append(sessions, session)
	}
	p.fires(t, ctx, "RemoraFailoverWouldBeSlow", true)
	for _, session := range sessions {
		_, err := session.ExecContext(ctx, "UNLOCK TABLES")
		must(t, err)
		must(t, session.Close())
	}
}
