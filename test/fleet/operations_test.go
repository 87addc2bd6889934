package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// workshop is a fleet under load whose commands can restart, upgrade and copy its servers.
type workshop struct {
	*fleet.Fleet
	t    *testing.T
	ctx  context.Context
	load *lab.Load

	service string
	mu      sync.Mutex
	calls   []string
	// during runs in the middle of each restart, while the server is stopped. Set it before the
	// operation.
	during func(s *lab.Server) error
}

func newWorkshop(t *testing.T, version, upgrade lab.Version, policy ...string) *workshop {
	t.Helper()
	program, err := version.Program()
	newer, missing := upgrade.Program()
	if err := errors.Join(err, missing); err != nil {
		suite.Unavailable(t, "other versions: "+err.Error())
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	t.Cleanup(cancel)
	l, w := newLab(t, lab.Options{}), &workshop{t: t, ctx: ctx, during: func(*lab.Server) error { return nil }}
	w.service, err = l.Service(ctx, "servers", func(ctx context.Context, args []string) error {
		return w.serve(ctx, args[0], args[1], newer)
	})
	must(t, err)
	o := fleet.Options{Policy: strings.Join(append(policy, "anti_flap: 0s"), "\n"),
		Commands: map[string]string{"patch": w.service + " restart {server}",
			"upgrade": w.service + " upgrade {server}", "fence": "false {donorPort}"},
		Topology: lab.Spec{Server: lab.ServerOptions{Flavor: version.Flavor(), Program: program, SemiSync: true,
			ExtraArgs: []string{"--innodb-fast-shutdown=1"}}}}
	o.Policy += clonePolicy(t, l, version.Flavor())
	w.Fleet, err = fleet.Start(ctx, l, o)
	must(t, err)
	w.load, err = w.Load(ctx, forSwitchover(lab.LoadOptions{Writers: 3, Pace: 20 * time.Millisecond}))
	must(t, err)
	return w
}

// clonePolicy returns the lines of a policy with which a flavor can copy servers.
func clonePolicy(t *testing.T, l *lab.Lab, flavor lab.Flavor) string {
	if flavor != lab.MariaDB {
		return ""
	}
	script, err := filepath.Abs("../../packaging/tools/clone-mariadb")
	must(t, err)
	return fmt.Sprintf("\nclone:\n  command: 'DONOR_SHELL=%[1]s/ssh-{donorPort} TARGET_SHELL=%[1]s/ssh-{serverPort} "+
		"%[2]s'",
		l.Dir(), script)
}

func (w *workshop) serve(ctx context.Context, verb, addr, newer string) error {
	w.mu.Lock()
	s := w.DB.ByAddr(addr)
	w.calls = append(w.calls, verb+" "+s.Name)
	w.mu.Unlock()
	switch verb {
	case "upgrade":
		return s.Upgrade(ctx, newer)
	case "stop":
		return s.Stop(ctx)
	case "start":
		return s.Start(ctx)
	}
	return errors.Join(s.Stop(ctx), w.during(s), s.Start(ctx))
}

func (w *workshop) run(args ...string) output {
	w.t.Helper()
	out := remora(w.t, w.ctx, w.Fleet, "", args...)
	w.t.Logf("remora %s\n%+v", strings.Join(args, " "), out)
	return out
}

// wantEachOnce checks that the command ran once for each server, and last for the first primary.
func (w *workshop) wantEachOnce(verb string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	want := []string{verb + " db0", verb + " db1", verb + " db2"}
	if !slices.Equal(slices.Sorted(slices.Values(w.calls)), want) || w.calls[2] != want[0] {
		w.t.Errorf("the commands did %q", w.calls)
	}
}

// read sends reads through a proxy until stop is called, and fails the test after an error.
func (w *workshop) read() (stop func()) {
	db, err := (*lab.Host)(nil).Connect(w.Proxies[0].ClientAddr, lab.AppUser)
	must(w.t, err)
	ctx, cancel := context.WithCancel(w.ctx)
	var running sync.WaitGroup
	for _, hostgroup := range []int{fleet.ReaderHostgroup, fleet.ReaderHostgroup, fleet.WriterHostgroup} {
		running.Go(func() {
			for ctx.Err() == nil {
				query := fmt.Sprintf("SELECT /* hostgroup=%d */ SLEEP(0.3)", hostgroup)
				if _, err := db.ExecContext(w.ctx, query); err != nil {
					w.t.Errorf("a read has failed: %v", err)
					return
				}
			}
		})
	}
	return func() { cancel(); running.Wait(); _ = db.Close() }
}

// verify checks the acknowledged rows, and compares the tables of all running servers.
func (w *workshop) verify(wantsNoError bool, tables string) {
	w.t.Helper()
	must(w.t, w.Converged(w.ctx))
	w.load.Stop()
	primary, err := w.Primary(w.ctx)
	must(w.t, err)
	verdict, err := w.load.Verify(w.ctx, primary.DB())
	must(w.t, err)
	if len(verdict.Lost) > 0 {
		w.t.Errorf("acknowledged writes are lost: %v", verdict)
	}
	if failures := w.load.Window(time.Now().Add(-time.Hour), time.Now()).Failures; wantsNoError && len(failures) > 0 {
		w.t.Errorf("clients got errors: %v", failures)
	}
	w.t.Logf("%d writes were acknowledged", len(w.load.Acked()))
	must(w.t, w.CaughtUp(w.ctx))
	for table := range strings.FieldsSeq(tables) {
		want, err := primary.Row(w.ctx, "CHECKSUM TABLE "+table)
		must(w.t, err)
		for _, s := range w.DB.Servers {
			if got, err := s.Row(w.ctx, "CHECKSUM TABLE "+table); s.Running() && got["Checksum"] != want["Checksum"] {
				w.t.Errorf("%s differs on %s: %v and %v (%v)", table, s.Name, got, want, err)
			}
		}
	}
}

func (w *workshop) wantRecoveries(want int) {
	w.t.Helper()
	list, err := w.Recoveries(w.ctx)
	if must(w.t, err); len(list) != want {
		w.t.Errorf("%d recoveries, want %d: %+v", len(list), want, list)
	}
}

func (w *workshop) operation() (op model.Operation) {
	if c, err := state(w.ctx, w.Fleet); err == nil && len(c.Operations) > 0 {
		return c.Operations[0]
	}
	return op
}

// replaceLeader kills the leader, and starts it again when another one leads.
func (w *workshop) replaceLeader() error {
	old, err := w.Leader(w.ctx)
	if err != nil {
		return err
	}
	return errors.Join(old.Kill(), lab.Eventually(w.ctx, "a new leader", 20*time.Millisecond, func() (bool, string) {
		_, err := w.Leader(w.ctx)
		return err == nil, fmt.Sprint(err)
	}), old.Start(w.ctx))
}

func defaultVersion() lab.Version { return lab.Version(lab.DefaultFlavor()) }

func TestARollingUpgrade(t *testing.T) {
	t.Parallel()
	from, to, series := lab.Version("mariadb"), lab.Version("mariadb-11.8"), "11.8"
	if lab.DefaultFlavor() == lab.MySQL {
		from, to, series = "mysql-8.0", "mysql-8.4", "8.4"
	}
	w := newWorkshop(t, from, to)
	upgrade := []string{"cluster", "rolling-restart", fleet.Cluster, "--command", "upgrade", "--upgrade-to", series}
	if primary := w.DB.Primary(); from.Flavor() == lab.MySQL {
		must(t, primary.Exec(w.ctx, "CREATE USER old IDENTIFIED WITH mysql_native_password BY 'x'"))
		w.run(upgrade...).want(t, 3, "mysql_native_password", "old@%")
		must(t, primary.Exec(w.ctx, "DROP USER old"))
		must(t, w.CaughtUp(w.ctx))
	}
	stop := w.read()
	w.run(upgrade...).want(t, 0, "No automatic failover is possible", "succeeded")
	stop()
	w.run(upgrade...).want(t, 0, "it already runs "+series)
	w.wantEachOnce("upgrade")
	w.wantRecoveries(1)
	w.verify(true, "lab.writes")
}

func TestARollingRestartThroughItsTroubles(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t, defaultVersion(), defaultVersion())
	db := w.DB.Servers
	defer w.read()()

	w.run("server", "drain", fleet.Cluster, db[1].Addr).want(t, 0)
	w.run("server", "drain", fleet.Cluster, db[2].Addr).want(t, 3, "could acknowledge")
	must(t, db[1].Restart(w.ctx))
	w.run("server", "drain", fleet.Cluster, db[1].Addr).want(t, 0)
	w.run("cluster", "rolling-restart", fleet.Cluster, "--command", "patch").want(t, 3, "is drained")
	w.run("server", "undrain", fleet.Cluster, db[1].Addr).want(t, 0)
	w.run("cluster", "rolling-restart", fleet.Cluster, "--command", "fence").want(t, 3, "{donorPort}")

	w.during = func(s *lab.Server) error {
		if s == db[1] {
			return w.replaceLeader()
		}
		return nil
	}
	w.run("cluster", "rolling-restart", fleet.Cluster, "--command", "patch", "--pause-before-switchover").want(t, 8, "is unknown")
	eventually(t, w.ctx, "the status to show the restarted server", func() (bool, string) {
		out := remora(t, w.ctx, w.Fleet, "", "status").stdout
		return strings.Contains(out, ", drained") && strings.Contains(out, "remora operation show"), out
	})
	w.run("operation", "resume").want(t, 8, "needs a confirmation")
	w.wantRecoveries(0)
	w.run("operation", "resume").want(t, 0, "succeeded")
	w.wantEachOnce("restart")
	w.wantRecoveries(1)
	w.verify(true, "lab.writes")
}

// fill gives the cluster a table of REMORA_COPY_MB megabytes, or else of a few.
func (w *workshop) fill() {
	primary := w.DB.Primary()
	size, _ := strconv.Atoi(os.Getenv("REMORA_COPY_MB"))
	must(w.t, primary.Exec(w.ctx, "CREATE TABLE lab.large (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT) CHARACTER SET "+
		"ascii"))
	for range max(size, 8) / 2 {
		must(w.t, primary.Exec(w.ctx, "INSERT INTO lab.large (v) VALUES (REPEAT(UUID(), 200))"+
			strings.Repeat(", (REPEAT(UUID(), 200))", 279)))
	}
	if primary.Flavor() == lab.MySQL {
		must(w.t, primary.Exec(w.ctx, "GRANT CLONE_ADMIN, BACKUP_ADMIN ON *.* TO remora@`%`"))
	}
	must(w.t, w.CaughtUp(w.ctx))
}

// unlocked surrounds statements for a read-only server.
func (w *workshop) unlocked(statements ...string) []string {
	if w.DB.Primary().Flavor() == lab.MariaDB {
		return statements
	}
	return slices.Concat([]string{"SET GLOBAL super_read_only=0"}, statements, []string{"SET GLOBAL super_read_only=1"})
}

// emptyServer starts a server that has only the account of root. It restarts after a CLONE.
func (w *workshop) emptyServer(name string, willBeCloned bool) *lab.Server {
	s, err := w.Lab.Server(w.ctx, lab.ServerOptions{Name: name, SemiSync: true, ExtraArgs: []string{"--read-only=ON"}})
	must(w.t, err)
	must(w.t, s.Exec(w.ctx, w.unlocked("DROP USER remora, repl, app, monitor")...))
	w.mu.Lock()
	w.DB.Servers = append(w.DB.Servers, s)
	w.mu.Unlock()
	if willBeCloned {
		w.prepareCopy(s)
	}
	return s
}

// prepareCopy gives the clone command its access, or starts MySQL again after its next CLONE.
func (w *workshop) prepareCopy(target *lab.Server) {
	if ended := target.Ended(); target.Flavor() == lab.MySQL {
		go func() {
			<-ended
			_ = target.Start(w.ctx) // the test notices a server that is missing
		}()
		return
	}
	forced, err := filepath.Abs("../../packaging/tools/remora-host")
	must(w.t, err)
	for _, s := range w.DB.Servers {
		must(w.t, s.WriteShell(filepath.Join(w.Lab.Dir(), fmt.Sprint("ssh-", s.Port)), forced, w.service))
	}
}

func (w *workshop) addCommand(s *lab.Server, more ...string) []string {
	file := filepath.Join(w.t.TempDir(), "password")
	must(w.t, os.WriteFile(file, []byte(lab.RootUser.Password+"\n"), 0o600))
	return append([]string{"server", "add", fleet.Cluster, s.Addr, "--user", "root", "--password-file", file}, more...)
}

func TestAServerIsAdded(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	w := newWorkshop(t, defaultVersion(), defaultVersion())
	w.fill()
	for _, n := range []int{1, 0} { // on MariaDB, the position of a backup names only the last primary
		must(t, w.CaughtUp(w.ctx))
		w.run("switchover", fleet.Cluster, "--to", w.DB.Servers[n].Addr).want(t, 0)
	}
	must(t, w.Converged(w.ctx))
	s := w.emptyServer("db3", true)
	w.run("server", "add", fleet.Cluster, s.Addr).want(t, 3, "--user")
	must(t, s.Exec(w.ctx, "SET GLOBAL server_id=1"))
	w.run(w.addCommand(s)...).want(t, 3, "same server_id")
	must(t, s.Exec(w.ctx, fmt.Sprint("SET GLOBAL server_id=", s.ServerID)))
	plan := w.run(w.addCommand(s, "--dry-run")...)
	if plan.want(t, 0, "copy from"); strings.Contains(plan.stdout, w.DB.Primary().Addr) {
		t.Errorf("the donor is the primary: %s", plan.stdout)
	}
	if row, err := s.Row(w.ctx, "SELECT User FROM mysql.user WHERE User='remora'"); row != nil || err != nil {
		t.Errorf("a refusal or a dry run has created an account: %v, %v", row, err)
	}

	stop := w.read()
	if w.run(w.addCommand(s)...).want(t, 0, "succeeded"); t.Failed() {
		t.FailNow()
	}
	readyStatus(t, w.ctx, w.Fleet)
	if s.Flavor() == lab.MariaDB {
		row, err := s.Row(w.ctx, "SELECT @@gtid_binlog_state AS state")
		if !strings.Contains(row["state"], fmt.Sprintf("0-%d-", w.DB.Servers[1].ServerID)) {
			t.Errorf("the copy does not know the earlier primary: %v, %v", row, err)
		}
	}
	w.run("switchover", fleet.Cluster, "--to", s.Addr).want(t, 0)
	stop()

	restored := w.emptyServer("db4", false)
	must(t, restored.Exec(w.ctx, w.unlocked("CREATE DATABASE other", "CREATE TABLE other.t (id INT PRIMARY KEY)")...))
	w.run(w.addCommand(restored)...).want(t, 3, "has data (other)", "--clone")
	w.run("pause", fleet.Cluster, "--reason", "the snapshot freezes the primary").want(t, 0)
	must(t, errors.Join(restored.Kill(), restored.CopyFrom(w.ctx, s), os.RemoveAll(restored.DataDir()+"/auto.cnf"),
		restored.Start(w.ctx)))
	w.run("resume", fleet.Cluster).want(t, 0)
	if restored.Flavor() == lab.MariaDB {
		must(t, restored.Exec(w.ctx, "SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos"))
	}
	out := w.run("server", "add", fleet.Cluster, restored.Addr)
	if out.want(t, 0, "succeeded"); strings.Contains(out.stderr, "copy") {
		t.Errorf("a restored backup is copied: %s", out.stderr)
	}
	w.verify(true, "lab.writes lab.large")
	for n, sidecar := range w.Sidecars {
		for _, file := range []string{sidecar.LogFile(), filepath.Join(w.DataDir(n), "raft.db")} {
			if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), lab.RootUser.Password) {
				t.Errorf("%s contains the password, or is missing: %v", file, err)
			}
		}
	}
}

func TestThePolicyRebuildsMembers(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	w := newWorkshop(t, defaultVersion(), defaultVersion(), "rejoin: clone")
	w.fill()
	primary, behind, empty := w.DB.Servers[0], w.DB.Servers[1], w.DB.Servers[2]
	isMySQL := primary.Flavor() == lab.MySQL

	// A pod gets a new volume between its two hooks. Its setup leaves GTIDs.
	w.run("server", "drain", fleet.Cluster, empty.Addr).want(t, 0)
	empty.SetArgs("--read-only=ON")
	must(t, empty.Renew(w.ctx))
	setup := "CREATE USER setup"
	if isMySQL {
		setup = "GRANT CLONE_ADMIN, BACKUP_ADMIN ON *.* TO remora@`%`"
	}
	must(t, empty.Exec(w.ctx, w.unlocked(setup)...))
	w.prepareCopy(empty)
	if w.run("server", "undrain", fleet.Cluster, empty.Addr).want(t, 0, "succeeded"); t.Failed() {
		t.FailNow()
	}
	must(t, w.Converged(w.ctx))

	// A replica misses transactions that the primary then purges.
	must(t, behind.Stop(w.ctx))
	must(t, primary.Exec(w.ctx, "DELETE FROM lab.large LIMIT 1", "FLUSH BINARY LOGS"))
	eventually(t, w.ctx, "purged logs", func() (bool, string) {
		before, _ := primary.Row(w.ctx, "SHOW BINARY LOGS")
		err := primary.Exec(w.ctx, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		after, _ := primary.Row(w.ctx, "SHOW BINARY LOGS")
		return before["Log_name"] != after["Log_name"], fmt.Sprint(after, err)
	})
	must(t, behind.Start(w.ctx))
	w.prepareCopy(behind)
	must(t, behind.StartReplication(w.ctx))
	found(t, w.ctx, w.Fleet, "RejoinUnderWay", behind.Addr)
	w.run("operation", "show", "--wait").want(t, 0, "succeeded")

	if !isMySQL { // an old position gets the same error, but needs no copy
		w.run("pause", fleet.Cluster, "--reason", "a test").want(t, 0)
		must(t, behind.Exec(w.ctx, "STOP SLAVE", "SET GLOBAL gtid_strict_mode=0",
			fmt.Sprintf("SET GLOBAL gtid_slave_pos='0-%d-1'", primary.ServerID), "SET GLOBAL gtid_strict_mode=1", "START SLAVE"))
		found(t, w.ctx, w.Fleet, "ReplicationBroken", behind.Addr)
		w.run("resume", fleet.Cluster).want(t, 0)
		// If Remora has seen who set the position, it waits for these commands.
		eventually(t, w.ctx, "a confirmed replica that runs", func() (bool, string) {
			started, confirmed := w.run("replica", "start", behind.Addr, "--no-wait"),
				w.run("server", "confirm-data", fleet.Cluster, behind.Addr)
			status := w.run("status", "--json").stdout
			return !strings.Contains(status, "ReplicationBroken") && !strings.Contains(status, "DataInDoubt"),
				fmt.Sprint(started, confirmed)
		})
	}
	w.verify(false, "lab.writes lab.large")
	if out := w.run("operation", "list", "--json").stdout; strings.Count(out, `"is_automatic": true`) != 2 {
		t.Errorf("the policy has not begun exactly two copies: %s", out)
	}
}

// TestFaultsDuringAnAddition runs with REMORA_LONG=1.
func TestFaultsDuringAnAddition(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	suite.Long(t, "its faults race with the steps")
	phases := []model.Phase{model.PhaseWaiting, model.PhaseCopying, model.PhaseAttaching,
		model.PhaseCatchingUp}
	for _, fault := range []string{"leader waiting", "leader copying", "leader attaching", "leader catching_up",
		"donor copying", "primary copying"} {
		t.Run(fault, func(t *testing.T) {
			victim, phase, _ := strings.Cut(fault, " ")
			w := newWorkshop(t, defaultVersion(), defaultVersion())
			w.fill()
			s := w.emptyServer("db3", true)
			// Otherwise CLONE ends before its first report, or waits five minutes for a dead donor.
			if s.Flavor() == lab.MySQL {
				must(t, each(w.ctx, w.DB.Servers, func(s *lab.Server, ctx context.Context) error {
					return s.Exec(ctx, "SET GLOBAL clone_max_data_bandwidth=16, GLOBAL clone_donor_timeout_after_network_failure=0")
				}))
			}
			w.run(w.addCommand(s, "--no-wait")...).want(t, 0)
			must(t, lab.Eventually(w.ctx, "the phase", 5*time.Millisecond, func() (bool, string) {
				op := w.operation()
				if !op.IsOpen() {
					t.Fatalf("the addition has ended before the fault: %+v", op)
				}
				if len(op.Tasks) == 0 || slices.Index(phases, op.Tasks[0].Phase) < slices.Index(phases, model.Phase(phase)) ||
					(phase == "copying" && op.Progress.Copied == 0) {
					return false, fmt.Sprint(op)
				}
				t.Logf("the %s is killed in the phase %s: %s", victim, op.Tasks[0].Phase, op.Progress)
				return true, ""
			}))
			switch victim {
			case "leader":
				must(t, w.replaceLeader())
			case "donor":
				must(t, w.DB.ByAddr(string(w.operation().Tasks[0].Donor)).Kill())
			default:
				must(t, w.DB.Primary().Kill())
			}
			if out := w.run("operation", "show", "--wait"); out.code != 0 {
				out.want(t, 8, "remora operation resume")
				eventually(t, w.ctx, "a new copy", func() (bool, string) {
					out := w.run("operation", "resume")
					if strings.Contains(out.stderr, "--clone") { // the first copy has ended without its leader
						out = w.run(w.addCommand(s, "--clone", "--yes")...)
					}
					return out.code == 0, fmt.Sprint(out)
				})
			}
			if out := w.run("status").stdout; strings.Contains(out, "LOST") {
				t.Error("the data of the new server count as a loss")
			}
			for _, s := range w.DB.Servers[:3] {
				if !s.Running() {
					must(t, s.Start(w.ctx))
					if victim == "donor" { // it has skip-replica-start, and the policy leaves it stopped
						must(t, s.StartReplication(w.ctx))
					}
				}
			}
			w.verify(victim == "leader", "lab.writes lab.large")
		})
	}
}
