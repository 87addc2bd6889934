package fleet_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"

	"github.com/remora-ha/remora/api"
)

// changing is a fleet whose members and configuration change under load.
type changing struct {
	*fleet.Fleet
	t   *testing.T
	ctx context.Context
	// loads has one load for each proxy that was ever in service.
	loads []*lab.Load
	// disturb is called a moment after each change has begun; nil: nothing fails.
	disturb func(c *changing) (repair func())
	dice    *rand.Rand
}

// run runs a command on the first node that runs. After a disturbance it repeats it, as an
// operator would.
func (c *changing) run(line string, words ...string) {
	c.t.Helper()
	var out output
	eventually(c.t, c.ctx, line, func() (bool, string) {
		node := slices.IndexFunc(c.Sidecars, (*lab.Process).Running)
		if node < 0 {
			return false, "no sidecar runs"
		}
		out = remoraOn(c.t, c.ctx, c.Fleet, node, "", strings.Fields(line)...)
		return out.code == 0 || c.disturb == nil || strings.Contains(out.stderr, "does not exist"), out.stderr
	})
	if c.disturb == nil {
		out.want(c.t, 0, words...)
	}
}

func (c *changing) step(what string, do func()) {
	c.t.Helper()
	began, done := time.Now(), make(chan struct{})
	go func() {
		defer close(done)
		if c.disturb != nil {
			hold(c.ctx, time.Duration(c.dice.IntN(400))*time.Millisecond)
			c.disturb(c)()
		}
	}()
	do()
	<-done
	must(c.t, c.Converged(c.ctx))
	c.t.Logf("%s: %s", what, time.Since(began).Round(time.Millisecond))
}

// addLoad starts clients on the newest proxy.
func (c *changing) addLoad() {
	load, err := c.Lab.Load(c.ctx, lab.LoadOptions{Addrs: c.ClientAddrs()[len(c.loads):], Writers: 3,
		Pace: 40 * time.Millisecond})
	must(c.t, err)
	c.loads = append(c.loads, load)
}

func (c *changing) addVoter() {
	c.step("add a voter", func() { must(c.t, c.AddVoter(c.ctx)) })
	c.addLoad()
}

func (c *changing) removeVoter(i int) {
	c.loads[i].Stop() // a load balancer has moved the clients
	c.step("remove a voter", func() { c.run(fmt.Sprintf("node remove node%d --yes", i+1), "Removed") })
	if open, err := writers(c.ctx, c.Proxies[i]); err != nil || len(open) > 0 {
		c.t.Errorf("the proxy of a removed node routes %v, %v", open, err)
	}
	must(c.t, c.Sidecars[i].Stop(c.ctx))
}

// edit replaces a text in the file of a sidecar.
func edit(t *testing.T, sidecar *lab.Process, old, replacement string) {
	t.Helper()
	raw, err := os.ReadFile(sidecar.ConfigFile())
	must(t, err)
	if !bytes.Contains(raw, []byte(old)) {
		t.Fatalf("the file of %s lacks %q", sidecar.Name, old)
	}
	must(t, os.WriteFile(sidecar.ConfigFile(), bytes.Replace(raw, []byte(old), []byte(replacement), 1), 0o600))
}

// useOwnAccount renames Remora's user in a cluster, and defines that account on the sidecars.
func (c *changing) useOwnAccount(primary *lab.Server, name string) {
	file := filepath.Join(c.Lab.Dir(), name+"-password")
	must(c.t, os.WriteFile(file, []byte(lab.RemoraUser.Password), 0o600))
	must(c.t, primary.Exec(c.ctx, "RENAME USER "+lab.RemoraUser.Name+" TO "+name))
	for i, s := range c.Sidecars {
		edit(c.t, s, "\nmysql:\n",
			fmt.Sprintf("\nmysql:\n  accounts: {%s: {user: %[1]s, password: {file: %q}}}\n", name, file))
		if s.Running() {
			remoraOn(c.t, c.ctx, c.Fleet, i, "", "config", "reload").want(c.t, 0, "mysql.accounts")
		}
	}
}

// changePasswords changes the passwords of Remora, of the replicas and of the ProxySQL admins.
func (c *changing) changePasswords() {
	file := filepath.Join(c.Lab.Dir(), "new-password")
	must(c.t, os.WriteFile(file, []byte("changed-secret\n"), 0o600))
	eventually(c.t, c.ctx, "the passwords are changed", func() (bool, string) {
		primary, err := c.Primary(c.ctx)
		if err == nil {
			_, err = primary.DB().ExecContext(c.ctx, "ALTER USER remora IDENTIFIED BY 'changed-secret', repl IDENTIFIED BY "+
				"'changed-secret'")
		}
		return err == nil, fmt.Sprint(err)
	})
	for i, s := range c.Sidecars {
		for _, name := range []string{"MYSQL", "REPLICATION", "PROXYSQL"} {
			edit(c.t, s, "{env: REMORA_"+name+"_PASSWORD}", fmt.Sprintf("{file: %q}", file))
		}
		must(c.t, c.Proxies[i].Exec(c.ctx,
			"UPDATE global_variables SET variable_value = 'admin:admin-secret;admin2:changed-secret' "+
				"WHERE variable_name = 'admin-admin_credentials'", "LOAD ADMIN VARIABLES TO RUNTIME"))
		edit(c.t, s, "  user: admin\n", "  user: admin2\n")
		if out := remoraOn(c.t, c.ctx, c.Fleet, i, "", "config", "reload"); c.disturb == nil && s.Running() {
			out.want(c.t, 0, "mysql.password", "mysql.replication_password", "proxysql.password")
		}
	}
	eventually(c.t, c.ctx, "the replicas have the new password", func() (bool, string) {
		out := remoraOn(c.t, c.ctx, c.Fleet, max(0, slices.IndexFunc(c.Sidecars, (*lab.Process).Running)), "",
			"events")
		return strings.Contains(out.stdout, "password") && len(c.oldPasswords()) == 0, fmt.Sprint(c.oldPasswords(),
			out.stdout)
	})
}

// oldPasswords returns the replicas whose files do not contain the new password.
func (c *changing) oldPasswords() (names []string) {
	for _, s := range c.DB.Servers {
		var password string
		if s.Flavor() == lab.MariaDB {
			files, _ := filepath.Glob(filepath.Join(s.Dir(), "*", "master.info"))
			if len(files) == 0 {
				continue
			}
			raw, _ := os.ReadFile(files[0])
			password = string(raw)
		} else if s.DB().QueryRowContext(c.ctx, "SELECT User_password FROM mysql.slave_master_info").Scan(&password) != nil {
			continue
		}
		if strings.Contains(password, lab.ReplUser.Password) {
			names = append(names, s.Addr)
		}
	}
	return names
}

// changeEverything makes all changes, and returns when the loads have been verified.
func changeEverything(t *testing.T, limit time.Duration, disturb func(c *changing) (repair func())) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	semiSync := lab.ServerOptions{SemiSync: true}
	f, err := fleet.Start(ctx, newLab(t, lab.Options{}), fleet.Options{Nodes: 1, Policy: "anti_flap: 0s",
		Topology: lab.Spec{Server: semiSync}})
	must(t, err)
	c, began := &changing{Fleet: f, t: t, ctx: ctx, dice: rand.New(rand.NewPCG(suite.Seed(), 0))}, time.Now()
	c.addLoad()
	remora(t, ctx, f, "", "node", "drain", "node1").want(t, 3, "the last one in service")
	c.run("token create oncall --role operate")
	c.run("switchover main --yes")
	c.disturb = disturb
	for range 4 {
		c.addVoter()
	}
	c.disturb = nil
	c.run("node list", "5 voters", "tolerates the failure of 2 voters")
	if disturb == nil { // both would prevent the failovers
		c.run("pause --all --for 1h --reason test")
		c.run("server drain --downtime-only main " + f.DB.Servers[0].Addr + " --for 1h --reason disks")
	}
	c.disturb = disturb
	c.step("replace a disk", func() {
		_ = f.Sidecars[2].Kill() // the disturbance may have killed it
		must(t, os.RemoveAll(f.DataDir(2)))
		_ = f.Sidecars[2].Start(ctx)
		eventually(t, ctx, "node3 joins again", func() (bool, string) {
			out := remoraOn(t, ctx, f, 2, "", "events")
			return strings.Contains(out.stdout, "rejoined the fleet"), out.stdout + f.Sidecars[2].LogTail(5)
		})
		must(t, f.AwaitVote(ctx, 2))
	})
	c.removeVoter(4)
	c.removeVoter(0)

	other, err := f.Lab.Topology(ctx, lab.Spec{Name: "shop", Servers: 2})
	must(t, err)
	unprepared, err := f.Lab.Topology(ctx, lab.Spec{Name: "unprepared", Servers: 1})
	must(t, err)
	must(t, unprepared.Primary().Exec(ctx, "DROP USER "+lab.RemoraUser.Name))
	c.useOwnAccount(other.Primary(), "shop")
	c.step("add a cluster", func() {
		add := "cluster add other --observe --seed " + unprepared.Primary().Addr
		remoraOn(t, ctx, f, 1, "", strings.Fields(add+" --dry-run")...).want(t, 3, "cannot log in to")
		c.run(add+" --force", "rejects Remora's login")
		c.run("cluster remove other --yes", "remove")
		c.run("cluster add shop --account shop --durability async --writer-hostgroup 30 --reader-hostgroup 40 --seed "+
			other.Primary().Addr, "add")
		eventually(t, ctx, "shop has a primary", func() (bool, string) {
			out := remoraOn(t, ctx, f, 1, "", "status", "shop")
			if mentions(out.stdout, "keeps trying to manage it") { // the account has no replication user
				remoraOn(t, ctx, f, 1, "", "cluster", "manage", "shop", "--force")
			}
			return out.code == 0 && !strings.Contains(out.stdout, "bserve"), out.stdout + out.stderr
		})
	})
	c.step("remove a cluster", func() { c.run("cluster remove shop --yes", "remove") })
	c.step("change a policy", func() {
		file := filepath.Join(t.TempDir(), "clusters.yaml")
		var exported output
		eventually(t, ctx, "the export", func() (bool, string) {
			exported = remoraOn(t, ctx, f, 1, "", "config", "export")
			return exported.code == 0, exported.stderr
		})
		must(t, os.WriteFile(file, []byte(strings.Replace(exported.stdout, "max_lag: 30s", "max_lag: 45s", 1)), 0o600))
		if disturb == nil {
			remoraOn(t, ctx, f, 1, "", "config", "diff", file).want(t, 2, "policy.readers.max_lag", "45s")
		}
		c.run("config apply "+file, "policy.readers.max_lag", "45s")
		c.run("config apply "+file, "No changes")
		if out := remoraOn(t, ctx, f, 1, "", "status", "-v").stdout; strings.Contains(out, "config diff") {
			t.Errorf("nobody has edited the files of the nodes, but they are reported:\n%s", out)
		}
	})
	c.disturb = nil
	c.run("node list", "3 voters")
	c.run("token list", "oncall")
	c.run("recovery list", "switchover")
	if disturb == nil {
		c.run("server list", "disks")
		c.run("server undrain --downtime-only main " + f.DB.Servers[0].Addr)
		c.run("resume --all")
	}
	c.disturb = disturb
	c.step("change the passwords", c.changePasswords)
	c.verify(began)
}

func (c *changing) verify(began time.Time) {
	primary, err := c.Primary(c.ctx)
	must(c.t, err)
	for i, load := range c.loads {
		load.Stop()
		verdict, err := load.Verify(c.ctx, primary.DB())
		must(c.t, err)
		seen := load.Window(began, time.Now())
		c.t.Logf("clients of proxy %d: %d errors; %s", i+1, len(seen.Failures), verdict)
		if len(verdict.Lost) > 0 || (c.disturb == nil && len(seen.Failures) > 0) {
			c.t.Errorf("clients of proxy %d: %s, %v", i+1, verdict, seen.Samples(3))
		}
	}
}

func TestMembersClustersAndPasswordsChangeUnderLoad(t *testing.T) {
	t.Parallel()
	changeEverything(t, 8*time.Minute, nil)
}

func TestNothingIsLostIfThePrimaryOrTheLeaderDiesDuringAChange(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	suite.Long(t, "its faults come at random moments")
	t.Run("primary", func(t *testing.T) {
		changeEverything(t, 4*time.Minute, func(c *changing) func() {
			primary, err := c.Primary(c.ctx)
			if err != nil { // the leader has just changed
				return func() {}
			}
			must(t, primary.Kill())
			return func() {
				eventually(t, c.ctx, "the failover", func() (bool, string) {
					now, err := c.Primary(c.ctx)
					return err == nil && now != primary, fmt.Sprint(err)
				})
				must(t, primary.Start(c.ctx))
			}
		})
	})
	t.Run("leader", func(t *testing.T) {
		changeEverything(t, 4*time.Minute, func(c *changing) func() {
			leader, err := c.Leader(c.ctx)
			if err != nil || leader.Kill() != nil {
				return func() {}
			}
			return func() {
				hold(c.ctx, time.Second)
				_ = leader.Start(c.ctx) // the change may have started it
			}
		})
	})
}

// The incidents are those of hashicorp/vault #8489, #8854 and #31732, hashicorp/raft #235 and
// gardener/etcd-druid #368. The copy is hashicorp/consul #3418.
func TestPublicIncidentsWithMembersAndTheRecoveryOfAFleet(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	f, err := fleet.Start(ctx, newLab(t, lab.Options{}), fleet.Options{})
	must(t, err)
	on := func(node int, line string, code int, words ...string) {
		t.Helper()
		remoraOn(t, ctx, f, node, "", strings.Fields(line)...).want(t, code, words...)
	}
	shows := func(node int, line, words string) {
		t.Helper()
		eventually(t, ctx, line+" says "+words, func() (bool, string) {
			out := remoraOn(t, ctx, f, node, "", strings.Fields(line)...)
			return strings.Contains(out.stdout, words), out.stdout + out.stderr + f.Sidecars[node].LogTail(5)
		})
	}
	startOutdated := func(node int) {
		t.Helper()
		isOut := says(t, f.Sidecars[node], "no longer a member")
		must(t, f.Sidecars[node].Start(ctx))
		eventually(t, ctx, "the node learns of its removal", isOut)
	}
	const whole = "tolerates the failure of 1 voter"
	on(0, "token create oncall --role operate", 0)

	t.Log("a restart is no removal, and no removal may cost the majority")
	must(t, f.Sidecars[2].Stop(ctx))
	shows(0, "node list", "one more voter fails")
	on(0, "node remove node2 --yes", 3, "would lose its majority", "node3")
	on(0, "node remove node3 --yes", 3, "--force")
	must(t, f.Sidecars[2].Start(ctx))
	shows(0, "node list", whole)

	t.Log("a removed node cannot return with its old data, but it can when it is empty")
	on(0, "node remove node3 --yes", 0)
	must(t, f.Sidecars[2].Stop(ctx))
	startOutdated(2)
	on(2, "node reset --yes", 3, "stop it first")
	if open, err := writers(ctx, f.Proxies[2]); err != nil || len(open) > 0 {
		t.Errorf("the proxy of a removed node routes %v, %v", open, err)
	}
	must(t, f.Sidecars[2].Stop(ctx))
	on(2, "node reset --yes", 0)
	must(t, f.Sidecars[2].Start(ctx))
	shows(0, "node list", whole)

	t.Log("the first node loses its volume, and starts no second fleet")
	must(t, f.Sidecars[0].Kill())
	must(t, os.RemoveAll(f.DataDir(0)))
	must(t, f.Sidecars[0].Start(ctx))
	shows(0, "events", "node1 rejoined the fleet")
	shows(0, "node list", whole)

	t.Log("a copy of a running node does not replace it")
	must(t, f.Sidecars[2].Stop(ctx))
	copied := filepath.Join(t.TempDir(), "data")
	must(t, errors.Join(os.CopyFS(copied, os.DirFS(f.DataDir(2))), f.Sidecars[2].Start(ctx), f.AwaitVote(ctx, 2)))
	eventually(t, ctx, "node3 to hear from the leader", func() (bool, string) {
		s, err := api.GetStatus.Send(ctx, f.Client(2))
		return err == nil && s.Leader != "", fmt.Sprint(err)
	})
	text, err := os.ReadFile(f.Sidecars[2].ConfigFile())
	must(t, err)
	changes := []string{f.DataDir(2), copied, f.Proxies[2].AdminAddr, "127.0.0.1:1", f.LeaseFile(2), copied + "/lease"}
	for _, addr := range f.Addresses(2) {
		changes = append(changes, addr, strings.Replace(addr, "127.0.0.1", "127.0.0.3", 1))
	}
	clone, err := f.Lab.Sidecar(ctx, lab.SidecarOptions{Name: "clone", Binary: f.Binary, Env: f.Env(2),
		Config: strings.NewReplacer(changes...).Replace(string(text))})
	must(t, err)
	eventually(t, ctx, "the refusal", func() (bool, string) {
		return len(grep(t, clone, "a node with this name is already running")) > 0, clone.LogTail(5)
	})
	shows(0, "node list", f.APIs[2])
	must(t, clone.Kill())

	t.Log("a backup is restored after a switchover")
	backup := filepath.Join(t.TempDir(), "backup.json")
	on(0, "token create leaked --role read", 0)
	on(0, "fleet backup "+backup, 0)
	on(0, "token revoke leaked", 0)
	must(t, f.Converged(ctx))
	on(0, "switchover main --yes", 0)
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, f.Sidecars[1].Stop(ctx))
	on(1, "fleet restore "+backup+" --yes", 3, "still running")
	for _, how := range []string{"restore --keep-token oncall " + backup, "recover"} {
		before := ledState(t, ctx, f).Epoch
		for _, s := range f.Sidecars {
			_ = s.Stop(ctx) // it may be stopped already
		}
		on(1, "fleet "+how, 3, "not confirmed")
		on(1, "fleet "+how+" --yes", 0, "remora resume --all")
		must(t, f.Sidecars[1].Start(ctx))
		for _, i := range []int{0, 2} {
			startOutdated(i)
			must(t, f.Sidecars[i].Stop(ctx))
			on(i, "node reset --yes", 0)
			must(t, f.Sidecars[i].Start(ctx))
		}
		shows(1, "node list", whole)
		must(t, f.Converged(ctx))
		if c := ledState(t, ctx, f); string(c.Primary) != primary.Addr || c.Paused == nil || c.Epoch <= before {
			t.Errorf("after %s: primary %s, want %s; epoch %d after %d; paused: %v", how, c.Primary, primary.Addr, c.Epoch,
				before, c.Paused)
		}
		on(1, "token list", 0, "oncall")
		if out := remoraOn(t, ctx, f, 1, "", "token", "list"); strings.Contains(out.stdout, "leaked") {
			t.Errorf("after %s, a revoked token is valid:\n%s", how, out.stdout)
		}
		on(1, "resume --all", 0)
	}

	t.Log("all nodes get new addresses at once")
	for i, s := range f.Sidecars {
		must(t, s.Stop(ctx))
		for _, each := range f.Sidecars {
			for _, addr := range f.Addresses(i) {
				edit(t, each, addr, strings.Replace(addr, "127.0.0.1", "127.0.0.2", 1))
			}
		}
	}
	for _, s := range f.Sidecars {
		must(t, s.Start(ctx))
	}
	shows(0, "node list", whole)
	shows(0, "node list", "127.0.0.2")
}

func TestAgents(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, fleet.Options{Policy: "anti_flap: 0s"},
		forSwitchover(lab.LoadOptions{Writers: 3, Pace: 20 * time.Millisecond}))
	first, err := f.AddAgent(ctx, "web-1")
	must(t, err)
	second, err := f.AddAgent(ctx, "web-2")
	must(t, err)
	clients, err := f.Lab.Load(ctx, forSwitchover(lab.LoadOptions{Addrs: []string{first.Proxy.ClientAddr}, Writers: 4,
		Pace: 20 * time.Millisecond}))
	must(t, err)
	says := func(words string, args ...string) {
		t.Helper()
		eventually(t, ctx, words, func() (bool, string) {
			out := remora(t, ctx, f, "", args...)
			return strings.Contains(out.stdout, words), out.stdout
		})
	}
	says("2 of 2 agents up to date", "status")
	token := filepath.Join(f.Lab.Dir(), "agent-token")
	remora(t, ctx, f, "", "switchover", "main", "--yes", "--token-file", token).want(t, 1, "agent role")

	began := time.Now()
	must(t, second.Kill())
	remora(t, ctx, f, "", "switchover", "main", "--yes").want(t, 0)
	says("1 of 2 agents up to date", "status")
	for _, s := range f.Sidecars { // the agent now confirms its route with an account that can only read
		must(t, s.Stop(ctx))
	}
	outlastLease(ctx, f)
	seen := clients.Window(began, time.Now())
	if len(seen.Failures) > 0 {
		t.Errorf("the clients of an agent noticed: %s %v\n%s", seen, seen.Samples(3), first.LogTail(10))
	}
	suite.Within(t, "the longest wait of a client", seen.LongestGap(), time.Second)
	for _, s := range f.Sidecars {
		must(t, s.Start(ctx))
	}
	must(t, second.Start(ctx))
	says("2 of 2 agents up to date", "status")
	must(t, second.Stop(ctx))
	says("1 of 1 agents up to date", "status")
	if open, err := writers(ctx, second.Proxy); err != nil || len(open) > 0 {
		t.Errorf("the proxy of an agent that has left routes %v, %v", open, err)
	}

	_, err = f.ApplyFault(ctx, load, "kill", (*lab.Server).Kill, nil)
	must(t, err)
	_, err = clients.AwaitWrites(ctx, time.Now())
	must(t, err)
}
