package explore

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// choice is a row from which the generator draws a step.
type choice struct {
	weight int
	// Each list is separated by spaces. A word that is repeated is drawn more often. A text that
	// ends with ":" gets a random number.
	actions, targets, texts string
}

// An incident usually has two parts: something that happened earlier and seemed harmless, and an
// event that needs a new primary. The generator draws both.
var (
	background = []choice{
		{3, "large-transaction alter-table", "", ""},
		{5, "lock lock lock-table long-read", "replica1 replica2 replica2 replicas primary", ""},
		{3, "flush", "servers replicas replica1 primary", ""},
		{4, "purge-logs", "servers replica1 replicas primary", ""},
		{8, "stop-receiver stop-receiver stop-applier", "replica1 replica2 replicas replicas", ""},
		{3, "delay", "replica1 replica2 replica2", ""},
		{2, "unstore-account", "replicas replica1", ""},
		{2, "create-myisam", "", ""},
		{3, "slow-commits", "primary servers", ""},
		{6, "report", "servers", ""},
		{4, "revoke", "replicas replicas replica1", ""},
		{3, "replace-certificate", "", ""},
		{4, "write-directly", "replica1 replica1 replica2 old-primary", ""},
		{4, "restore-backup", "primary old-primary replica1", ""},
		{3, "interrupt-clone", "replica1 replica2", ""},
		{1, "reset-logs", "replica1 primary", ""},
		{2, "lose-relay-log", "replica1 replicas", ""},
		{5, "consume consume-with-acks consume-with-acks", "primary", ""},
		{2, "privileged-tool", "primary", ""},
		{1, "change-password", "servers replica1 primary", "remora repl"},
		{1, "rotate-password", "", ""},
		{3, "restrict-account", "replica1 replicas servers", "lock certificate"},
		{2, "remove-source", "replica1 replica2", ""},
		{3, "take-xa-name", "replica1 replicas", ""},
		{2, "exhaust-connections", "replica1 replicas primary", ""},
		{2, "exhaust-files", "replica1 primary proxy1", ""},
		{4, "skip-transaction", "replica1 replica1 replica2 replicas", ""},
		{3, "attach-server", "", "async semi-sync"},
		{2, "restart", "replica1 replicas leader proxy1", ""},
		{3, "restart-with", "replica1 replicas",
			"--binlog-ignore-db=lab --binlog-ignore-db=lab --server-id=1 --skip-log-bin"},
		{2, "sync-proxies", "proxies", ""},
		{2, "reinstall", "proxy1", ""},
		{2, "pause transfer-leader ack", "", ""},
		{1, "downtime", "replica1 primary", ""},
		{5, "rolling-restart", "", ""},
		{4, "replace-server", "replica1 replica2", ""},
		{3, "idle", "", ""},
		{5, "kill stop freeze freeze power-off fill-disk stall-disk isolate cut-from-primary", "replica1 replica2 replicas",
			""},
		{1, "lose-connection", "replica1 replicas", ""},
		{4, "kill kill stop freeze power-off fill-disk stall-disk", "leader follower followers sidecars sidecars", ""},
		{2, "isolate drop-incoming drop-outgoing cut-from-nodes cut-from-servers cut-from-primary", "leader follower", ""},
		{5, "block-incoming block-incoming block-outgoing", "leader leader follower replica1", "api api raft db"},
		{2, "pause-host", "leader follower replica1", ""},
		{1, "cut-site", "replica1,follower replica1,replica2,leader", ""},
		{4, "kill stop freeze cut-from-nodes fill-disk break-config", "sidecars sidecars followers", ""},
		{2, "release", "", ""},
		{1, "lead", "follower", ""},
		{5, "drain remove-node replace-disk", "leader follower", ""},
		{2, "change-policy", "", ""},
		{2, "kill stop freeze", "proxy1 proxies", ""},
		{2, "shift-clock", "leader follower primary replica1 proxy1", "2h -2h 30s"},
	}
	events = []choice{
		{8, "kill", "primary", ""},
		{5, "stop stop restart", "primary", ""},
		{4, "power-off", "primary primary primary servers primary,leader", ""},
		{3, "freeze", "primary", ""},
		{3, "fill-disk stall-disk stall-disk", "primary", ""},
		{3, "isolate reject drop-incoming drop-outgoing cut-from-nodes cut-from-servers", "primary primary primary,leader",
			""},
		{2, "pause-host", "primary primary,leader primary,follower", ""},
		{2, "cut-site", "primary,replica1,leader primary,replica1,follower primary,follower", ""},
		{1, "block-incoming", "primary", "db"},
		{6, "overload long-alter slow-login", "primary", ""},
		{4, "change-address", "primary primary replica1", ""},
		{4, "silence-dns", "", ""},
		{3, "switchover", "", ""},
		{5, "switchover-to", "replica1 replica1 replica2 old-primary", ""},
		{1, "failover", "", ""},
	}
)

type generator struct{ *rand.Rand }

// Generate returns the scenario of a seed. It is the same on every machine, until
// the tables in this file change.
func Generate(seed uint64) Scenario {
	g := generator{rand.New(rand.NewPCG(seed, 0))}
	s := Scenario{Name: fmt.Sprint("seed-", seed), Environment: g.environment()}
	for round := range pick(g, 1, 1, 2, 2, 2) {
		if round > 0 {
			s.Steps = append(s.Steps, g.aftermath(s.Steps)...)
		}
		for range pick(g, 1, 2, 2, 3) - round {
			s.Steps = append(s.Steps, g.step(s, background, round > 0))
		}
		if g.percent(12) { // an operator changes a proxy while the fleet is down
			s.Steps = append(s.Steps, Step{Action: g.word("kill stop freeze"), Target: "sidecars", For: 12 * time.Second},
				Step{Action: "close-proxy", Target: "leader", For: pick[time.Duration](g, 3, 15) * time.Second, AtOnce: true})
		}
		// The replica that has received the most has applied the least.
		if s.Environment.Servers > 2 && g.percent(10) {
			s.Steps = append(s.Steps, Step{Action: g.word("lock-table lock stop-applier"), Target: "replica1"},
				Step{Action: "wait", Text: g.word("1s 9s")},
				Step{Action: g.word("cut-from-primary stop-receiver"), Target: "replica2"})
		}
		if g.percent(85) {
			s.Steps = append(s.Steps, g.step(s, events, round > 0))
		}
	}
	s.Environment.TLS = s.Environment.TLS ||
		slices.ContainsFunc(s.Steps, func(step Step) bool { return step.Action == "replace-certificate" })
	return s
}

// aftermath returns what follows the first incident: an operator may clean up, and one of its steps
// may happen again.
func (g generator) aftermath(incident []Step) []Step {
	steps := []Step{{Action: "settle", AtOnce: true}}
	if g.percent(50) {
		steps = append(steps, Step{Action: "repair", Target: "servers"}, Step{Action: "follow-advice"})
	}
	if g.percent(50) {
		steps = append(steps, pick(g, incident...))
	}
	return steps
}

func pick[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

func (g generator) percent(p int) bool { return g.IntN(100) < p }

func (g generator) word(list string) string { return pick(g, strings.Split(list, " ")...) }

func (g generator) environment() Environment {
	e := Environment{
		Version: pick[lab.Version](g, "mariadb", "mariadb", "mariadb", "mariadb-11.8", "mysql-8.0", "mysql-8.0", "mysql-8.4",
			"mysql-9"),
		Servers: pick(g, 2, 2, 3, 3, 3, 3, 3, 4, 5), Nodes: pick(g, 1, 3), Appliers: pick(g, 0, 4),
		SemiSync: g.percent(55), FastDisks: g.percent(35), ServerDefaults: g.percent(50), DNS: g.percent(30),
		TLS: g.percent(25), NoDataDir: g.percent(15), Delay: pick(g, 0, 0, 0, time.Millisecond, 30*time.Millisecond),
		ProxySQL: pick(g, "", "", usualProxySQL, usualProxySQL, clusteredProxySQL), Policy: pick(g, "", "anti_flap: 0s"),
	}
	e.Chain = e.Servers > 2 && g.percent(20)
	e.SharedHosts = e.Nodes > 1 && g.percent(50)
	e.OwnSemiSync = !e.SemiSync && g.percent(30)
	e.NativePassword = e.Version == "mysql-8.0" && g.percent(40)
	newer := map[lab.Version]lab.Version{"mariadb": "mariadb-11.8", "mysql-8.0": "mysql-8.4", "mysql-8.4": "mysql-9"}
	if g.percent(25) {
		e.ReplicaVersion = newer[e.Version]
	}
	return e
}

// step draws a step that is valid after the steps of a scenario.
func (g generator) step(s Scenario, table []choice, hasOldPrimary bool) Step {
	total := 0
	for _, c := range table {
		total += c.weight
	}
	for {
		i := 0
		for n := g.IntN(total); n >= table[i].weight; i++ {
			n -= table[i].weight
		}
		step := Step{Action: g.word(table[i].actions), Target: g.word(table[i].targets), Text: g.word(table[i].texts),
			AtOnce: len(s.Steps) > 0 && g.percent(20)}
		if prefix, isNumbered := strings.CutSuffix(step.Text, ":"); isNumbered {
			step.Text = strings.TrimSpace(fmt.Sprint(prefix, " ", g.IntN(100)))
		}
		if actions[step.Action].lasts && g.percent(50) {
			step.For = pick[time.Duration](g, 1, 1, 3, 3, 6, 6, 12, 12, 20) * time.Second
			if step.Action == "freeze" && g.percent(25) {
				step.For = 70 * time.Second // longer than the servers' own timeouts
			}
		}
		if (Scenario{Environment: s.Environment, Steps: []Step{step}}).Validate() == nil &&
			(step.Target != "old-primary" || hasOldPrimary) {
			return step
		}
	}
}
