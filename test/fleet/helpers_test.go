package fleet_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

func must(t *testing.T, err error) {
	t.Helper()
	lab.Must(t, err)
}

// mySQLTests has the names of the tests that have called alsoOnMySQL.
var mySQLTests sync.Map

// alsoOnMySQL marks a test that has a branch by flavor, or whose subject differs on MySQL: clones,
// reverts, shutdowns, GTID sets, logins, semi-sync or sites.
func alsoOnMySQL(t *testing.T) { mySQLTests.Store(t.Name(), true) }

// newLab starts the lab of a test. On MySQL, it skips a test that has not asked for that, except in
// the nightly run.
func newLab(t *testing.T, opts lab.Options) *lab.Lab {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	_, hasAsked := mySQLTests.Load(test)
	if lab.DefaultFlavor() == lab.MySQL && !hasAsked && !suite.IsNightly() {
		t.Skip("it runs on MariaDB, because it does not call alsoOnMySQL")
	}
	return lab.ForTest(t, opts)
}

// needsRealProxySQL skips a test of something that the simulator lacks, such as the monitor.
func needsRealProxySQL(t *testing.T) {
	t.Helper()
	path, _, err := lab.ProxySQL(t.Context())
	must(t, err)
	if path == "" {
		suite.Unavailable(t, "the real ProxySQL")
	}
}

// outlastLease waits until a proxy would be fenced if nothing had renewed its lease.
func outlastLease(ctx context.Context, f *fleet.Fleet) {
	hold(ctx, f.LeaseTTL()+f.FenceTime()+time.Second)
}

// eventually waits for a condition, generously.
func eventually(t *testing.T, ctx context.Context, what string, fn func() (done bool, state string)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	must(t, lab.Eventually(ctx, what, 10*time.Millisecond, fn))
}

// state is that of the fleet's cluster.
func state(ctx context.Context, f *fleet.Fleet) (api.ClusterStatus, error) {
	return stateOf(ctx, f, fleet.Cluster)
}

func stateOf(ctx context.Context, f *fleet.Fleet, cluster string) (api.ClusterStatus, error) {
	s, err := f.Status(ctx)
	if err != nil {
		return api.ClusterStatus{}, err
	}
	for _, c := range s.Clusters {
		if c.Name == cluster {
			return c, nil
		}
	}
	return api.ClusterStatus{}, fmt.Errorf("the status has no cluster %s", cluster)
}

// ledState is the same where a leader tells it; between two leaders it waits.
func ledState(t *testing.T, ctx context.Context, f *fleet.Fleet) (c api.ClusterStatus) {
	t.Helper()
	eventually(t, ctx, "the state of the cluster", func() (bool, string) {
		var err error
		c, err = state(ctx, f)
		return err == nil, fmt.Sprint(err)
	})
	return c
}

// found waits until a finding is in the status. If the server is not empty, the finding must be
// about it.
func found(t *testing.T, ctx context.Context, f *fleet.Fleet, code model.Code,
	instance string) (finding model.Finding) {
	t.Helper()
	eventually(t, ctx, fmt.Sprintf("the finding %s %s", code, instance), func() (bool, string) {
		c, err := state(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		i := slices.IndexFunc(c.Findings, func(f model.Finding) bool {
			return (f.Code == code || f.Situation == code) && (instance == "" || string(f.Server) == instance)
		})
		if i < 0 {
			return false, fmt.Sprintf("%s; findings: %v", c.Message, c.Findings)
		}
		finding = c.Findings[i]
		return true, ""
	})
	t.Log(finding.Message)
	return finding
}

// newest is the recovery that began last.
func newest(t *testing.T, ctx context.Context, f *fleet.Fleet) model.Recovery {
	t.Helper()
	list, err := f.Recoveries(ctx)
	must(t, err)
	if len(list) == 0 {
		t.Fatal("no recovery is on record")
	}
	return list[0]
}

// writers are the servers that a proxy sends writes to now.
func writers(ctx context.Context, p *lab.Proxy) (addrs []string, err error) {
	rows, err := p.Admin().QueryContext(ctx, fmt.Sprintf(
		"SELECT hostname, port FROM runtime_mysql_servers WHERE hostgroup_id=%d AND status IN ('ONLINE', 'SHUNNED')",
		fleet.WriterHostgroup))
	if err != nil {
		return nil, fmt.Errorf("read the writers of %s: %w", p.Name, err)
	}
	defer rows.Close()
	for rows.Next() {
		var host, port string
		if err := rows.Scan(&host, &port); err != nil {
			return nil, err
		}
		addrs = append(addrs, host+":"+port)
	}
	return addrs, rows.Err()
}

// routed waits until every proxy sends writes to one server and to no other.
func routed(t *testing.T, ctx context.Context, f *fleet.Fleet, addr string) {
	t.Helper()
	for _, p := range f.Proxies {
		opens(t, ctx, p, addr)
	}
}

// opens waits until a proxy sends writes to one server and to no other.
func opens(t *testing.T, ctx context.Context, p *lab.Proxy, addr string) {
	t.Helper()
	eventually(t, ctx, p.Name+" to send writes to "+addr, func() (bool, string) {
		got, err := writers(ctx, p)
		return slices.Equal(got, []string{addr}), fmt.Sprint(got, err)
	})
}

// neverRouted polls every proxy until the returned function is called. The test fails if a proxy
// sends writes to the address.
func neverRouted(t *testing.T, ctx context.Context, f *fleet.Fleet, addr string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	looks := make([]int, len(f.Proxies))
	var looking sync.WaitGroup
	for i, p := range f.Proxies {
		looking.Go(func() {
			ticker := time.NewTicker(10 * time.Millisecond)
			defer ticker.Stop()
			for ; ctx.Err() == nil; looks[i]++ {
				got, err := writers(ctx, p)
				if ctx.Err() == nil && (err != nil || slices.Contains(got, addr)) {
					t.Errorf("%s sends writes to %v, never to be %s (%v)", p.Name, got, addr, err)
					return
				}
				select {
				case <-ctx.Done():
				case <-ticker.C:
				}
			}
		})
	}
	return sync.OnceFunc(func() {
		cancel()
		looking.Wait()
		if slices.Min(looks) < 2 {
			t.Errorf("the proxies were looked at only %v times", looks)
		}
	})
}

// output is what a command said.
type output struct {
	code           int
	stdout, stderr string
}

// all returns both outputs, and the exit code.
func (o output) all() (text string, code int) { return o.stdout + o.stderr, o.code }

// remora runs a command line against the fleet.
func remora(t *testing.T, ctx context.Context, f *fleet.Fleet, stdin string, args ...string) output {
	t.Helper()
	return remoraOn(t, ctx, f, 0, stdin, args...)
}

// remoraOn runs a command line on the host of a node, numbered from 0.
func remoraOn(t *testing.T, ctx context.Context, f *fleet.Fleet, node int, stdin string, args ...string) output {
	t.Helper()
	return runOn(t, ctx, f, node, stdin, f.Binary, args...)
}

// runOn is remoraOn with a chosen program.
func runOn(t *testing.T, ctx context.Context, f *fleet.Fleet, node int, stdin, program string, args ...string) output {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = slices.Concat(os.Environ(), f.Env(node), []string{"REMORA_CONFIG=" + f.Sidecars[node].ConfigFile()})
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	err := f.Lab.Run(f.Nodes[node], cmd)
	must(t, ctx.Err())
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("remora %v: %v", args, err)
	}
	return output{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// readyStatus waits until `remora status` exits with 0. After a server or a sidecar has returned,
// the status reports the failed probes of each sidecar until that has probed again.
func readyStatus(t *testing.T, ctx context.Context, f *fleet.Fleet, args ...string) (out output) {
	t.Helper()
	eventually(t, ctx, "a status without problems", func() (bool, string) {
		out = remora(t, ctx, f, "", append([]string{"status"}, args...)...)
		return out.code == 0, out.stdout + out.stderr
	})
	return out
}

// want checks the exit code, and that stdout or stderr has all of the words.
func (o output) want(t *testing.T, code int, words ...string) {
	t.Helper()
	missing := slices.DeleteFunc(words, func(w string) bool { return mentions(o.stdout+o.stderr, w) })
	if o.code != code || len(missing) > 0 {
		t.Errorf("exit code %d, want %d; missing: %q; stderr: %q; stdout:\n%s", o.code, code, missing, o.stderr, o.stdout)
	}
}

// mentions reports whether an output contains a text, which may be wrapped there.
func mentions(out, text string) bool {
	return strings.Contains(out, text) || strings.Contains(strings.Join(strings.Fields(out), " "), text)
}

// each does something to several servers.
func each(ctx context.Context, servers []*lab.Server, do func(*lab.Server, context.Context) error) error {
	for _, s := range servers {
		if err := do(s, ctx); err != nil {
			return err
		}
	}
	return nil
}
