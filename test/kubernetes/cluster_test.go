//go:build kubernetes

package kubernetes

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

// The examples name these images.
const (
	exampleRemora   = "ghcr.io/remora-ha/remora:1.0.0"
	exampleProxySQL = "proxysql/proxysql:3.0.14"
	exampleMariaDB  = "mariadb:10.11"
)

var (
	remoraImage   = os.Getenv("REMORA_IMAGE")
	proxySQLImage = cmp.Or(os.Getenv("PROXYSQL_IMAGE"), exampleProxySQL)
)

// cluster is one installation in a namespace of its own.
type cluster struct {
	t         *testing.T // of the current event
	namespace string
	load      load
}

func (c *cluster) try(input, line string, more ...string) (string, error) {
	return run(input, "kubectl", slices.Concat([]string{"-n", c.namespace}, strings.Fields(line), more)...)
}

func (c *cluster) kubectl(line string, more ...string) string {
	c.t.Helper()
	out, err := c.try("", line, more...)
	must(c.t, err)
	return out
}

func (c *cluster) remora(line string) string {
	c.t.Helper()
	return c.kubectl("exec remora-0 -- remora " + line)
}

func (c *cluster) trySQL(pod, text string) (string, error) {
	return c.try(text, "exec -i "+pod+" -c db -- "+sqlClient+" -uroot -NB -S /run/mysqld/mysqld.sock")
}

func (c *cluster) sql(pod, text string) string {
	c.t.Helper()
	out, err := c.trySQL(pod, text)
	must(c.t, err)
	return out
}

func (c *cluster) await(what string, isDone func() bool) {
	c.t.Helper()
	for began, poll := time.Now(), time.Tick(time.Second/2); !isDone(); <-poll {
		if time.Since(began) > 3*time.Minute {
			status, _ := c.try("", "exec remora-0 -- remora status")
			c.t.Fatalf("waited in vain for %s\n%s\n%s", what, status, c.kubectl("get pods"))
		}
	}
}

func (c *cluster) awaitServer(pod string) {
	c.await(pod, func() bool { _, err := c.trySQL(pod, "SELECT 1"); return err == nil })
}

// status is empty if no sidecar answers.
func (c *cluster) status() api.ClusterStatus {
	var s api.Status
	out, _ := c.try("", "exec remora-0 -- remora status --json") // the exit code depends on the state
	if json.Unmarshal([]byte(out), &s) != nil || len(s.Clusters) == 0 {
		return api.ClusterStatus{}
	}
	return s.Clusters[0]
}

func (c *cluster) primary() string {
	pod, _, _ := strings.Cut(string(c.status().Primary), ".")
	return pod
}

// settle waits until no pod starts or stops, and the cluster is healthy.
func (c *cluster) settle() {
	c.t.Helper()
	for _, workload := range []string{"statefulset/remora", "deployment/remora-proxy", "statefulset/db"} {
		c.kubectl("rollout status --timeout=5m " + workload)
	}
	c.await("a healthy cluster", func() bool {
		return c.kubectl("get pods -o jsonpath={..deletionTimestamp}") == "" && c.status().State == model.StateHealthy
	})
	c.await("replicas without lag", func() bool { // one that has just returned may not show its lag yet
		s := c.status()
		return s.State == model.StateHealthy && !slices.ContainsFunc(s.Servers, func(x api.ServerStatus) bool {
			return x.Addr != s.Primary && (x.Lag == nil || x.Lag.D() > 2*time.Second)
		})
	})
}

// applyExample applies a file with the images of the test, and with more pairs of replacements.
func (c *cluster) applyExample(name string, pairs ...string) {
	pairs = append(pairs, exampleRemora, remoraImage, exampleProxySQL, proxySQLImage, exampleMariaDB, databaseImage)
	_, err := c.try(strings.NewReplacer(pairs...).Replace(c.read(examples+name)), "apply -f -")
	must(c.t, err)
}

// password needs quoting in ProxySQL's file.
var password = rand.Text() + `"$`

// createDatabases starts the example. While the file no-hooks exists, its hooks only test whether
// the server answers.
func (c *cluster) createDatabases() {
	c.applyExample("databases.yaml", append(c.startScript(), "- /opt/remora/remora server",
		"- test ! -e /var/lib/mysql/no-hooks || exec "+sqlClient+" -uroot -S /run/mysqld/mysqld.sock -e 'DO 1'; "+
			"/opt/remora/remora server")...)
	c.awaitServer("db-0")
	c.sql("db-0", strings.ReplaceAll("SET GLOBAL read_only = OFF;\n"+c.remoraAccounts()+`CREATE DATABASE shop;
		CREATE TABLE shop.t (id BIGINT PRIMARY KEY); CREATE USER app IDENTIFIED BY '…', report IDENTIFIED BY '…';
		GRANT ALL ON shop.* TO app, report`, "…", password))
	for _, pod := range []string{"db-1", "db-2"} {
		c.awaitServer(pod)
		c.sql(pod, strings.ReplaceAll(c.startOfReplication(), "…", password))
	}
}

// withoutHooks turns the hooks off until the end of the event.
func (c *cluster) withoutHooks() {
	for _, pod := range []string{"db-0", "db-1", "db-2"} {
		c.kubectl("exec " + pod + " -c db -- touch /var/lib/mysql/no-hooks")
		c.t.Cleanup(func() { c.kubectl("exec "+pod+" -c db -- sh -c", "rm /var/lib/mysql/no-hooks") })
	}
}

func imageValues(key, image string) string {
	colon := strings.LastIndex(image, ":")
	return fmt.Sprintf("--set-string=%s.repository=%s,%[1]s.tag=%[3]s", key, image[:colon], image[colon+1:])
}

func (c *cluster) upgrade(args ...string) error {
	_, err := helm(append([]string{"upgrade", "remora", chart, "-n", c.namespace, "--reuse-values"}, args...)...)
	return err
}

// install follows the guide.
func install(t *testing.T) *cluster {
	if !strings.Contains(remoraImage, ":") {
		t.Fatal("set REMORA_IMAGE to NAME:TAG of an image that the cluster has or can pull; see docs/internals/testing.md")
	}
	c := &cluster{t: t, namespace: "remora-test-" + strings.ToLower(rand.Text()[:6])}
	c.kubectl("create namespace " + c.namespace)
	t.Cleanup(func() {
		c.t = t
		if os.Getenv("KEEP_NAMESPACE") != "" {
			t.Log("kept the namespace", c.namespace)
			return
		}
		c.kubectl("delete statefulsets,deployments,pods --all --grace-period=1 --cascade=orphan --wait=false")
		c.kubectl("delete namespace " + c.namespace)
	})
	c.kubectl("label namespace " + c.namespace + " pod-security.kubernetes.io/enforce=restricted")
	c.createDatabases()
	accounts := strings.ReplaceAll("remora=…\nrepl=…\nremora_agent=…\napp=…\nreport=…\n", "…", password)
	_, err := c.try(accounts, "create secret generic remora-accounts --from-env-file=/dev/stdin")
	must(t, err)
	_, err = helm(append([]string{"install", "remora", chart, "-n", c.namespace, "--wait", "-f", examples + "values.yaml",
		imageValues("image", remoraImage), imageValues("proxysql.image", proxySQLImage),
		"--set=voters.onePerNode=false,networkPolicy.enabled=true,proxysql.metrics.enabled=true",
		"--set=voters.resources.requests.cpu=20m,proxies.resources.requests.cpu=20m"}, c.flavorValues()...)...)
	must(t, err)
	c.await("the next step in the status", func() bool {
		status, _ := c.try("", "exec remora-0 -- remora status")
		return strings.Contains(status, "remora cluster manage main")
	})
	c.remora("cluster manage main")
	c.remora("switchover main")
	c.settle()
	c.await("a failover without loss", func() bool {
		s := c.status()
		return s.Durability == policy.SemiSync && s.Readiness.Level == model.ReadyWithoutLoss
	})
	_, err = helm("test", "remora", "-n", c.namespace)
	must(t, err)
	c.kubectl("delete pod remora-test")
	proxy := c.kubectl("get pods -o jsonpath={.items[0].metadata.name} " + proxies)
	metrics := c.kubectl("get --raw /api/v1/namespaces/" + c.namespace + "/pods/" + proxy + ":6070/proxy/metrics")
	if !strings.Contains(metrics, "proxysql_") {
		t.Errorf("the proxy has no metrics: %.200s", metrics)
	}
	return c
}
