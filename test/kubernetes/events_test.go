//go:build kubernetes

package kubernetes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

// tolerance describes which errors an event may cause. No event may lose a row.
type tolerance int

const (
	noErrors tolerance = iota
	// idleCloses are the errors of clients that use a closed connection without checking it.
	idleCloses
	anyErrors
)

const voters, proxies = "-l app.kubernetes.io/component=voter", "-l app.kubernetes.io/component=proxy"

var events = []struct {
	name   string
	allows tolerance
	play   func(*cluster)
}{
	{"roll the databases with hooks", noErrors, func(c *cluster) { c.kubectl("rollout restart statefulset/db") }},
	{"roll the proxies", idleCloses, func(c *cluster) { c.changeProxies("rollout restart") }},
	{"scale the proxies to 5", noErrors, func(c *cluster) { c.changeProxies("scale --replicas=5") }},
	{"scale the proxies to 2", idleCloses, func(c *cluster) { c.changeProxies("scale --replicas=2") }},
	{"application with a native sidecar", noErrors, (*cluster).runApplication},
	{"helm upgrade and rollback", idleCloses, (*cluster).upgradeEverything},
	{"delete the leader", noErrors, (*cluster).deleteLeader},
	{"roll the voters", noErrors, func(c *cluster) { c.kubectl("rollout restart statefulset/remora") }},
	{"delete all voters", noErrors, func(c *cluster) { c.kubectl("delete pods " + voters) }},
	{"delete the volume of a voter", noErrors, func(c *cluster) { c.kubectl("delete pvc/data-remora-2 pod/remora-2") }},
	{"evict two voters", noErrors, (*cluster).evictVoters},
	{"change to 5 voters and back", idleCloses, (*cluster).resizeFleet},
	{"delete the primary", anyErrors, func(c *cluster) { c.withoutHooks(); c.kubectl("delete pod " + c.primary()) }},
	{"delete the primary with force", anyErrors, func(c *cluster) { c.withoutHooks(); c.kubectl("delete --force pod " + c.primary()) }},
	{"roll the databases without hooks", anyErrors, func(c *cluster) { c.withoutHooks(); c.kubectl("rollout restart statefulset/db") }},
	{"the primary returns at a new address", anyErrors, (*cluster).movePrimary},
	{"a replica gets the old address of another", noErrors, (*cluster).reuseAddress},
	{"DNS is down", noErrors, (*cluster).interruptDNS},
	{"DNS is down and the primary is deleted", anyErrors, (*cluster).failOverWithoutDNS},
	{"kill a proxy", anyErrors, (*cluster).killProxy},
	{"delete all pods", anyErrors, func(c *cluster) { c.kubectl("delete pods --field-selector=metadata.name!=client") }},
	{"replace the credentials", idleCloses, (*cluster).replaceCredentials},
}

func TestInACluster(t *testing.T) {
	c := install(t)
	c.startLoad()
	for _, e := range events {
		isSettled := true
		t.Run(e.name, func(t *testing.T) {
			c.t = t
			defer func() { isSettled = isSettled || t.Skipped() }()
			isSettled = false
			_, _ = c.try("", "exec remora-0 -- remora recovery ack main") // ends anti_flap; there may be nothing to do
			from := len(c.load.all())
			e.play(c)
			c.await("writes in the status", func() bool { return c.status().Writes.Possible == model.WritesPossible })
			c.kubectl("rollout status --timeout=5m statefulset/db")
			c.awaitWrites()
			_, _ = c.try("", "exec remora-0 -- remora recovery ack main")
			c.settle()
			c.awaitWrites()
			isSettled = true
			judge(t, c.measure(from), e.allows)
		})
		if !isSettled {
			t.Fatal("the remaining events need a healthy cluster")
		}
	}
	t.Run("leave", func(t *testing.T) {
		c.t = t
		c.leave()
	})
}

// leave runs the commands of the guide.
func (c *cluster) leave() {
	_, section, _ := strings.Cut(c.read("../../docs/"+guidePage), "## Stop using Remora")
	steps := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, 3)
	const prelude = `namespace=$1 PRIMARY=$2
		kubectl() { command kubectl -n "$namespace" "$@"; }
		helm() { "$(../../scripts/helm)" -n "$namespace" "$@"; }
	`
	follow := func(step int, primary string) {
		_, err := run("", "sh", "-euc", prelude+steps[step][1], "sh", c.namespace, primary)
		must(c.t, err)
	}
	from := len(c.load.all())
	follow(0, "")
	c.awaitWrites()
	judge(c.t, c.measure(from), noErrors)
	primary := c.primary()
	follow(1, primary)
	_, refused := c.try("", "exec remora-0 -- remora cluster release main --dry-run")
	for _, removal := range regexp.MustCompile(`node\s+remove\s+\S+\s+--force`).FindAllString(fmt.Sprint(refused), -1) {
		c.remora(removal + " --yes") // of a proxy that an earlier event has killed
	}
	follow(2, primary)
	c.sql(primary, "SET GLOBAL "+semiSync+"_enabled=0")
	c.kubectl("delete pods -l app=db,statefulset.kubernetes.io/pod-name!=" + primary)
	c.await("three ready pods", func() bool { return c.kubectl("get statefulset db -o jsonpath={.status.readyReplicas}") == "3" })
	c.kubectl("exec client -- "+sqlClient+" -h db-primary -uapp -e", "INSERT INTO shop.t VALUES (-1)")
	for _, pod := range []string{"db-0", "db-1", "db-2"} {
		c.await("the row on "+pod, func() bool {
			found, _ := c.trySQL(pod, "SELECT id FROM shop.t WHERE id = -1")
			return found == "-1"
		})
	}
}

func judge(t *testing.T, o outcome, allows tolerance) {
	t.Logf("%d rows, %d lost, longest pause %s, errors %v, of which committed %d", o.rows, o.lost, o.pause, o.errors,
		o.committedErrors)
	if o.lost > 0 {
		t.Error("acknowledged rows are lost")
	}
	if allows == anyErrors {
		return
	}
	if o.committedErrors > 0 {
		t.Error("committed writes have returned errors")
	}
	for kind, sample := range o.samples {
		keepsUnchecked := kind == "kept" || kind == "renewed"
		if allows == noErrors || !keepsUnchecked {
			t.Errorf("a %s client got an error: %s", kind, sample)
		}
	}
}

// watchStatus fails the event if the status reports a problem while `work` runs.
func (c *cluster) watchStatus(work func()) {
	var isOver atomic.Bool
	var watching sync.WaitGroup
	defer watching.Wait()
	defer isOver.Store(true)
	watching.Go(func() {
		for poll := time.Tick(400 * time.Millisecond); !isOver.Load(); <-poll {
			if s := c.status(); s.State != model.StateHealthy {
				c.t.Errorf("false alarm: %s: %s", s.State, s.Next.Cause)
				return
			}
		}
	})
	work()
}

func (c *cluster) changeProxies(command string) {
	c.watchStatus(func() {
		c.kubectl(command + " deployment/remora-proxy")
		c.settle()
	})
	pods, nodes := c.kubectl("get pods -o name "+proxies), c.remora("node list")
	if strings.Count(nodes, "remora-proxy-") != len(strings.Fields(pods)) {
		c.t.Errorf("the fleet has other agents than\n%s\n%s", pods, nodes)
	}
	for line := range strings.Lines(c.kubectl("logs --tail=-1 " + proxies)) {
		if strings.Contains(line, `"level":"ERROR"`) {
			c.t.Errorf("a proxy has logged %s", line)
		}
	}
}

func (c *cluster) runApplication() {
	c.watchStatus(func() {
		c.applyExample("application.yaml", "SELECT NOW()", "INSERT INTO shop.t VALUES (1)", "[mariadb,", "["+sqlClient+",")
		c.kubectl("wait --for=condition=Complete --timeout=3m job/application")
	})
	if nodes := c.remora("node list"); strings.Contains(nodes, "application") {
		c.t.Errorf("the agent has not left:\n%s", nodes)
	}
}

// upgradeEverything changes the clusters, a policy, the users and the version together.
func (c *cluster) upgradeEverything() {
	c.kubectl("scale --replicas=3 deployment/remora-proxy") // Helm 4 does not overwrite what kubectl has set
	c.remora("cluster add manual --seed db-8.db:3306 --observe --force")
	tag := cmp.Or(os.Getenv("REMORA_NEXT_TAG"), remoraImage[strings.LastIndex(remoraImage, ":")+1:])
	must(c.t, c.upgrade("--wait", "--set-string=image.tag="+tag, "--set=config.clusters.main.policy.max_failover_time=47s",
		"--set=config.clusters.second.seeds={db-9.db:3306}",
		`--set-json=proxysql.users=[{"username":"app","default_hostgroup":10},{"username":"report","default_hostgroup":20}]`))
	export := c.remora("config export")
	for _, want := range []string{"max_failover_time: 47s", "second:", "manual:", "mode: manage"} {
		if !strings.Contains(export, want) {
			c.t.Errorf("the fleet's configuration lacks %q", want)
		}
	}
	c.settle()
	c.kubectl("exec client -- "+sqlClient+" -h remora-proxy -ureport -e", "SELECT COUNT(*) FROM shop.t")
	c.remora("cluster remove manual --yes")
	c.t.Log(c.remora("version"))
	_, err := helm("rollback", "remora", "-n", c.namespace, "--wait")
	must(c.t, err)
	if strings.Contains(c.remora("config export"), "47s") {
		c.t.Error("the rollback has kept the new policy")
	}
	c.remora("cluster remove second --yes")
}

func (c *cluster) deleteLeader() {
	var s api.Status
	out, _ := c.try("", "exec remora-0 -- remora status --json")
	must(c.t, json.Unmarshal([]byte(out), &s))
	c.kubectl("delete pod " + s.Leader)
}

func (c *cluster) evictVoters() {
	evict := func(pod string) error {
		_, err := c.try(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+pod+`"}}`,
			"create -f - --raw /api/v1/namespaces/"+c.namespace+"/pods/"+pod+"/eviction")
		return err
	}
	must(c.t, evict("remora-1"))
	if err := evict("remora-2"); !strings.Contains(fmt.Sprint(err), "disruption budget") {
		c.t.Errorf("the second eviction: %v", err)
	}
}

// resizeFleet follows the steps in the chart's refusal.
func (c *cluster) resizeFleet() {
	for _, want := range []int{5, 3} {
		set := fmt.Sprint("--set=voters.replicas=", want)
		refusal := fmt.Sprint(c.upgrade(set))
		if !strings.Contains(refusal, "nothing was changed") {
			c.t.Fatalf("the change was not refused: %s", refusal)
		}
		for step := range strings.Lines(refusal) {
			switch command, isCommand := strings.CutPrefix(step, "  kubectl "); {
			case isCommand:
				c.kubectl(command)
			case strings.HasPrefix(step, "  Repeat"):
				must(c.t, c.upgrade(set, "--no-hooks"))
			}
		}
		c.settle()
		c.await("the votes", func() bool { return strings.Count(c.remora("node list --json"), `"voter"`) == want })
	}
}

// movePrimary deletes primaries until anti_flap keeps one.
func (c *cluster) movePrimary() {
	c.withoutHooks()
	pod := c.primary()
	for range model.FailoversPerPeriod {
		c.kubectl("delete pod " + pod)
		c.awaitWrites()
		pod = c.primary()
		c.await("both replicas", func() bool {
			return strings.HasSuffix(c.sql(pod, "SHOW STATUS LIKE '"+semiSync+"_clients'"), "2")
		})
	}
	c.kubectl("delete pod " + pod)
	c.awaitServer(pod)
	answered, from := time.Now(), len(c.load.all())
	c.await("a commit", func() bool { return slices.ContainsFunc(c.load.all()[from:], attempt.isAcknowledged) })
	waited := time.Since(answered).Round(100 * time.Millisecond)
	c.t.Logf("writes returned %s after %s answered", waited, pod)
	if waited > 10*time.Second || c.primary() != pod {
		c.t.Error("writes must return to the same primary within 10 s")
	}
}

// outside runs the command in an environment variable, for what a namespace cannot do.
func (c *cluster) outside(variable string, args ...string) {
	if os.Getenv(variable) == "" {
		c.t.Skip("this event needs a command in", variable)
	}
	_, err := run("", "sh", append([]string{"-c", os.Getenv(variable), "sh"}, args...)...)
	must(c.t, err)
}

func (c *cluster) reuseAddress() {
	primary := c.primary()
	pods := slices.DeleteFunc([]string{"db-0", "db-1", "db-2"}, func(pod string) bool { return pod == primary })
	const address = "get pod -o jsonpath={.status.podIP} "
	old := c.kubectl(address + pods[0])
	c.kubectl("delete pod " + pods[0])
	c.settle()
	c.outside("NEXT_ADDRESS", old)
	c.kubectl("delete pod " + pods[1])
	c.settle()
	if now := c.kubectl(address + pods[1]); now != old {
		c.t.Errorf("%s has the address %s instead of %s", pods[1], now, old)
	}
	c.remora("switchover main --to " + pods[0] + ".db:3306")
}

func (c *cluster) awaitDNSInStatus() {
	c.await("DNS in the status", func() bool { return strings.Contains(c.status().Next.Cause, "DNS") })
}

func (c *cluster) interruptDNS() {
	c.outside("DNS_OFF")
	defer c.outside("DNS_ON")
	primary, began := c.primary(), time.Now()
	c.await("30 s without a failover", func() bool { return c.primary() == primary && time.Since(began) > 30*time.Second })
	c.awaitDNSInStatus()
}

func (c *cluster) failOverWithoutDNS() {
	c.withoutHooks()
	c.outside("DNS_OFF")
	defer c.outside("DNS_ON")
	c.awaitDNSInStatus()
	old := c.primary()
	c.kubectl("delete pod --wait=false " + old)
	began := time.Now()
	c.await("a new primary, or 15 s without one", func() bool { return c.primary() != old || time.Since(began) > 15*time.Second })
	s := c.status()
	c.t.Logf("%s: %s", s.State, s.Next.Cause)
	all, _ := json.Marshal(s.Findings)
	namesDNS := len(s.Next.Actions) > 0 && strings.Contains(s.Next.Actions[0].Text, "DNS")
	if (s.Writes.Possible != model.WritesPossible && !namesDNS) || strings.Contains(string(all), "password") {
		c.t.Errorf("the status misleads: %v\n%s", s.Next.Actions, all)
	}
}

// killProxy gives a proxy no time to leave. A switchover then makes its last route outdated.
func (c *cluster) killProxy() {
	pod := c.kubectl("get pods -o jsonpath={.items[0].metadata.name} " + proxies)
	c.watchStatus(func() {
		c.kubectl("delete pod --grace-period=1 " + pod)
		c.await("advice for the pod", func() bool {
			findings, _ := json.Marshal(c.status().Findings)
			return strings.Contains(string(findings), "kubectl describe pod "+pod+" -n "+c.namespace)
		})
	})
	c.remora("switchover main")
	c.settle()
	if !strings.Contains(c.remora("node list"), pod) {
		c.t.Error("the cluster was healthy only after the removal")
	}
	c.await("the removal", func() bool { return !strings.Contains(c.remora("node list"), pod) })
}

// replaceCredentials follows the guide.
func (c *cluster) replaceCredentials() {
	c.remora("pause --all --reason credentials")
	c.kubectl("delete secret remora-voters remora-ca remora-agent remora-drain")
	must(c.t, c.upgrade("--no-hooks"))
	c.kubectl("delete pods " + voters)
	c.kubectl("rollout status --timeout=3m statefulset/remora")
	c.kubectl("rollout restart deployment/remora-proxy")
	c.kubectl("rollout status --timeout=3m deployment/remora-proxy")
	c.remora("resume --all")
	c.await("the new credentials in a database pod", func() bool {
		_, err := c.try("", "exec db-0 -c db -- /opt/remora/remora server undrain main db-0.db:3306 --token-file /etc/remora/token")
		return err == nil
	})
}
