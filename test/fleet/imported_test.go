package fleet_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// imported is a fleet whose configuration comes from `remora config import`.
type imported struct {
	ctx    context.Context
	binary string
	env    []string
	nodes  []*lab.Process
	apis   []string
	ca     string
}

func (m *imported) run(t *testing.T, args ...string) output {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(m.ctx, m.binary, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = slices.Concat(os.Environ(), m.env), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return output{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// importFleet replaces the sidecars of a fleet. It follows the steps that the import prints.
func importFleet(t *testing.T, ctx context.Context, f *fleet.Fleet, file string, args ...string) (*imported, output) {
	t.Helper()
	for _, p := range f.Sidecars {
		must(t, p.Kill())
	}
	m := &imported{ctx: ctx, binary: f.Binary, apis: f.APIs, ca: filepath.Join(f.Lab.Dir(), "imported-ca.pem"),
		env: append(f.Env(0)[:3:3], "REMORA_TOKEN="+rand.Text()+rand.Text())}
	result := filepath.Join(f.Lab.Dir(), "imported.yaml")
	out := m.run(t, append([]string{"config", "import", file, "--seed", f.DB.Primary().Addr, "--output", result}, args...)...)
	out.want(t, 0)
	raw, err := os.ReadFile(result)
	must(t, err)
	var cfg map[string]any
	must(t, yaml.Unmarshal(raw, &cfg))
	section := func(name string) map[string]any { values, _ := cfg[name].(map[string]any); return values }
	var nodes []map[string]any
	for i := range f.Sidecars {
		nodes = append(nodes, map[string]any{"name": fmt.Sprint("node", i+1), "api": f.Addresses(i)[0],
			"raft": f.Addresses(i)[1], "witness": cfg["proxysql"] == nil})
	}
	cfg["nodes"], section("secret")["file"] = nodes, f.SecretFile
	maps.Copy(section("mysql"), map[string]any{"replication_user": lab.ReplUser.Name,
		"replication_password": map[string]string{"env": "REMORA_REPLICATION_PASSWORD"}})
	for i, n := range nodes {
		cfg["node"], cfg["data_dir"] = n["name"], filepath.Join(f.Lab.Dir(), fmt.Sprint("imported-data", i))
		if cfg["proxysql"] != nil {
			section("proxysql")["admin"], section("proxysql")["user"] = f.Proxies[i].AdminAddr, lab.AdminUser.Name
		}
		raw, err := yaml.Marshal(cfg)
		must(t, err)
		p, err := f.Lab.Sidecar(ctx, lab.SidecarOptions{Name: fmt.Sprint("imported", i), Binary: f.Binary,
			Config: string(raw), Env: m.env})
		must(t, err)
		m.nodes = append(m.nodes, p)
	}
	m.env = append(m.env, "REMORA_CONFIG="+m.nodes[0].ConfigFile())
	must(t, os.WriteFile(m.ca, []byte(m.run(t, "secret", "ca").stdout), 0o600))
	eventually(t, ctx, "the observed cluster", func() (bool, string) {
		out := m.run(t, "cluster", "manage", "main", "--dry-run")
		return out.code == 0, out.stdout + out.stderr
	})
	return m, out
}

// primary waits until all running nodes name one server as the primary to load balancers.
func (m *imported) primary(t *testing.T, f *fleet.Fleet, not *lab.Server) (primary *lab.Server) {
	t.Helper()
	eventually(t, m.ctx, "one healthy primary", func() (bool, string) {
		healthy := xslices.Filter(f.DB.Servers, func(s *lab.Server) bool {
			return !slices.ContainsFunc(m.apis, func(addr string) bool {
				status, _ := fetch(t, m.ctx, "https://"+addr+"/health/primary/"+s.Addr, m.ca, "")
				return status != http.StatusOK
			})
		})
		if len(healthy) == 1 {
			primary = healthy[0]
		}
		return len(healthy) == 1 && primary != not, fmt.Sprint(len(healthy), " are healthy")
	})
	return primary
}

// startZooKeeper starts Debian's ZooKeeper.
func startZooKeeper(t *testing.T, ctx context.Context, l *lab.Lab) (*lab.Process, *zk.Conn, string) {
	t.Helper()
	port, err := l.Port()
	must(t, err)
	addr, file := fmt.Sprint("127.0.0.1:", port), filepath.Join(l.Dir(), "zoo.cfg")
	must(t, os.WriteFile(file, fmt.Appendf(nil, "dataDir=%s/zoo\nclientPort=%d\nclientPortAddress=127.0.0.1\n"+
		"tickTime=2000\nadmin.enableServer=false\n", l.Dir(), port), 0o600))
	java, err := exec.LookPath("java")
	must(t, err)
	p, err := l.Process(ctx, lab.ProcessOptions{Name: "zookeeper", Path: java, Args: []string{"-Xmx128m", "-cp",
		os.Getenv("REMORA_ZOOKEEPER"), "org.apache.zookeeper.server.ZooKeeperServerMain", file}})
	must(t, err)
	conn, _, err := zk.Connect([]string{addr}, 20*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	must(t, err)
	t.Cleanup(conn.Close)
	return p, conn, addr
}

// With REMORA_ZOOKEEPER, this test also checks the znodes. The long tests set it.
func TestAClusterWithoutProxySQLFailsOver(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, fleet.Options{Observe: true}, lab.LoadOptions{Writers: 1, Pace: time.Second})
	load.Stop()
	settings := map[string]any{"MySQLTopologyUser": lab.RemoraUser.Name, "RecoverMasterClusterFilters": []string{"*"}}
	var conn *zk.Conn
	var zoo *lab.Process
	if os.Getenv("REMORA_ZOOKEEPER") != "" {
		zoo, conn, settings["ZkAddress"] = startZooKeeper(t, ctx, f.Lab)
	}
	znode := func(name, want string) {
		t.Helper()
		eventually(t, ctx, "the znode "+name, func() (bool, string) {
			if conn == nil {
				return true, ""
			}
			value, _, err := conn.Get("/mysql/master/main" + name)
			return string(value) == want, fmt.Sprint(string(value), err)
		})
	}
	raw, err := json.Marshal(settings)
	must(t, err)
	file := filepath.Join(f.Lab.Dir(), "orchestrator.conf.json")
	must(t, os.WriteFile(file, raw, 0o600))
	m, _ := importFleet(t, ctx, f, file)
	m.run(t, "cluster", "manage", "main").want(t, 0)
	eventually(t, ctx, "semi-sync", func() (bool, string) {
		out := m.run(t, "status").stdout
		return strings.Contains(out, "ready, without loss"), out
	})
	first := m.primary(t, f, nil)
	znode("", first.Addr)
	m.run(t, "switchover", "main").want(t, 0)
	second := m.primary(t, f, first)
	znode("/port", strconv.Itoa(second.Port))
	eventually(t, ctx, "the old primary as a reader", func() (bool, string) {
		status, body := fetch(t, ctx, "https://"+m.apis[1]+"/health/reader/"+first.Addr, m.ca, "")
		return status == http.StatusOK, body
	})
	if conn != nil {
		_, err := conn.Set("/mysql/master/main/hostname", []byte("elsewhere"), -1)
		must(t, err)
		znode("/hostname", second.Host)
		must(t, zoo.Kill()) // a failover does not wait for it
	}
	eventually(t, ctx, "the readiness", func() (bool, string) {
		out := m.run(t, "status").stdout
		return strings.Contains(out, "ready, without loss"), out
	})
	awaitUptime(t, ctx, f)
	load, err = f.Lab.Load(ctx, lab.LoadOptions{Addrs: []string{second.Addr}, Writers: 4, Pace: 5 * time.Millisecond})
	must(t, err)
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	must(t, second.Kill())
	load.Stop()
	third := m.primary(t, f, second)
	eventually(t, ctx, "the end of the failover", func() (bool, string) { // the route changes first
		out := m.run(t, "status", "-v").stdout
		return !strings.Contains(out, "FailingOver"), out
	})
	m.run(t, "status", "-v").want(t, 7, "primary "+third.Addr)
	if v, err := load.Verify(ctx, third.DB()); err != nil || len(v.Lost) > 0 || v.Acked == 0 {
		t.Errorf("acknowledged writes were lost: %s, %v", v, err)
	}
	if conn != nil {
		must(t, zoo.Start(ctx))
		znode("", third.Addr)
		aNewerEpochIsKept(t, m, conn, third)
	}
}

func aNewerEpochIsKept(t *testing.T, m *imported, conn *zk.Conn, primary *lab.Server) {
	t.Helper()
	const key = "/mysql/master/main/remora"
	document, _, err := conn.Get(key)
	must(t, err)
	newer := regexp.MustCompile(`"epoch": ?\d+`).ReplaceAll(document, []byte(`"epoch":9999`))
	_, err = conn.Set(key, newer, -1)
	must(t, err)
	if out := m.run(t, "kv", "submit", "main"); out.code == 0 || !strings.Contains(out.stdout+out.stderr, "9999") {
		t.Errorf("submit of %s: %+v", primary.Addr, out)
	}
	if document, _, err = conn.Get(key); err != nil || !bytes.Equal(document, newer) {
		t.Errorf("the document is %s, %v", document, err)
	}
}

// The steps are those of docs/start/from-orchestrator.md.
func TestAMigrationFromOrchestratorAndBack(t *testing.T) {
	t.Parallel()
	needsOrchestrator(t)
	ctx, f, load := start(t, fleet.Options{Observe: true}, forSwitchover(lab.LoadOptions{Pace: 10 * time.Millisecond}))
	var hooks []string
	for _, p := range f.Proxies {
		host, port, _ := strings.Cut(p.AdminAddr, ":")
		hooks = append(hooks, fmt.Sprintf(`mariadb -h%s -P%s -u%s -p%s -e "`+
			`DELETE FROM mysql_servers WHERE hostgroup_id = %d; `+
			`INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (%[5]d, '{successorHost}', {successorPort}); `+
			`LOAD MYSQL SERVERS TO RUNTIME"`, host, port, lab.AdminUser.Name, lab.AdminUser.Password, fleet.WriterHostgroup))
	}
	theirs, file := realOrchestrator(t, ctx, f, map[string]any{"RecoverMasterClusterFilters": []string{"*"},
		"PostMasterFailoverProcesses": hooks})

	m, out := importFleet(t, ctx, f, file, "--hostgroups", fmt.Sprint(fleet.WriterHostgroup, "/", fleet.ReaderHostgroup))
	out.want(t, 0, "appears to reconfigure ProxySQL")
	ours := &oldAPI{ctx: ctx, urls: []string{"https://" + m.apis[0] + "/api"}, ca: m.ca,
		token: strings.TrimPrefix(m.env[3], "REMORA_TOKEN=")}
	agree := func() {
		eventually(t, ctx, "the same topology", func() (bool, string) {
			a, b := ours.script(t, "topology -a main").stdout, theirs.script(t, "topology -a main").stdout
			return a != "" && unsorted(a) == unsorted(b), a + b
		})
	}
	agree()

	theirs.script(t, "disable-global-recoveries").want(t, 0)
	m.run(t, "cluster", "manage", "main").want(t, 0)
	ours.script(t, "graceful-master-takeover -a main -d "+f.DB.Servers[1].Addr).want(t, 0)
	primary := m.primary(t, f, f.DB.Servers[0])

	agree()
	m.run(t, "cluster", "release", "main", "--yes").want(t, 0)
	for _, p := range m.nodes {
		must(t, p.Stop(ctx))
	}
	theirs.script(t, "enable-global-recoveries").want(t, 0)
	_, err := load.AwaitWrites(ctx, time.Now())
	must(t, err)
	if s := load.Snapshot(); s.Errors > 0 {
		t.Errorf("clients saw errors: %v", load.Window(s.At.Add(-time.Hour), s.At).Failures)
	}
	t.Logf("before the last failover: %+v", load.Snapshot())

	must(t, primary.Kill()) // orchestrator and its hooks work again
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
}
