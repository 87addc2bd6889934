package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

func TestMariaDBHasNoClone(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has")
	s := alone(t, lab.ServerOptions{})
	must(t, s.SetWritable(testContext(t), false))
	err := servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Clone, Target: addr(s),
		Source: "127.0.0.1:1"})
	if err == nil || !strings.Contains(err.Error(), "set clone.command") {
		t.Errorf("%v", err)
	}
}

func TestARefusedCloneLeavesReplicationRunning(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	donor, target := top.Servers[0], top.Servers[1]
	unlogged(t, donor, CloneGrants()...)
	for i, why := range []string{"clone_status", "max_allowed_packet"} {
		err := servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Clone, Target: addr(target),
			Source: addr(donor)})
		if err == nil || !strings.Contains(err.Error(), why) || !strings.Contains(err.Error(), "and then restarted") {
			t.Errorf("%v", err)
		}
		if !look(t, target).SuperReadOnly {
			t.Error("it is left open")
		}
		write(t, donor, i+1)
		hasWritten(t, target, i+1)
		unlogged(t, target, CloneGrants()...)
		must(t, donor.Exec(testContext(t), "SET GLOBAL max_allowed_packet=1048576")) // CLONE requires 2 MB
	}
}

// cloneable starts two servers that have only the necessary settings and privileges for a clone.
func cloneable(t *testing.T) (donor, target *lab.Server) {
	t.Helper()
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	for _, s := range top.Servers {
		unlogged(t, s, CloneGrants()...)
	}
	return top.Servers[0], top.Servers[1]
}

// After an interrupted clone, the data of the server are gone, although it still reports its GTIDs.
// The error must say that.
func TestAnInterruptedClone(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	donor, target := cloneable(t)
	interruptClone(t, donor, target, "context canceled", func(hangUp func()) { hangUp() })
	restartCrashed(t, target)
	if st := look(t, target); !st.SuperReadOnly || st.Source().SQL != topology.ThreadNo {
		t.Errorf("closed %v, sources %+v", st.SuperReadOnly, st.Sources)
	}
}

func TestACloneWhoseServerIsKilled(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	donor, target := cloneable(t)
	crash := func(func()) {
		must(t, target.Kill())
		must(t, target.Start(testContext(t)))
	}
	refuseClone(t, donor, target)
	interruptClone(t, donor, target, "restarted before it copied a file", crash)
	if st := look(t, target); !st.SuperReadOnly || st.Source().SQL != topology.ThreadNo {
		t.Errorf("closed %v, sources %+v", st.SuperReadOnly, st.Sources)
	}

	// The status of a complete clone must not count for the next one, although the donor is idle.
	cloneAndRestart(t, donor, target)
	interruptClone(t, donor, target, "mysqld restarted during the clone", crash)
	refuseClone(t, donor, target)
}

// refuseClone makes MySQL refuse a clone before it deletes data. Its status is only in memory.
func refuseClone(t *testing.T, donor, target *lab.Server) {
	t.Helper()
	must(t, donor.Exec(testContext(t), "SET GLOBAL max_allowed_packet=1048576"))
	err := servers(t, testConfig()).Do(testContext(t), cloneStep(donor, target))
	if err == nil || errors.Is(err, model.ErrDataGone) || !strings.Contains(err.Error(), "max_allowed_packet") {
		t.Errorf("of a clone that is refused: %v", err)
	}
	must(t, donor.Exec(testContext(t), "SET GLOBAL max_allowed_packet=DEFAULT"))
}

// interruptClone breaks off a clone that has deleted the data. The error must contain words.
func interruptClone(t *testing.T, donor, target *lab.Server, words string, breakOff func(hangUp func())) {
	t.Helper()
	must(t, target.SlowDownClone(testContext(t), time.Minute))
	ctx, hangUp := context.WithCancel(testContext(t))
	defer hangUp()
	ended := make(chan error, 1)
	go func() { ended <- servers(t, testConfig()).Do(ctx, cloneStep(donor, target)) }()
	must(t, target.AwaitEmptiedByClone(testContext(t)))
	breakOff(hangUp)
	if err := <-ended; !errors.Is(err, model.ErrDataGone) || !strings.Contains(err.Error(), words) {
		t.Errorf("it does not say %q: %v", words, err)
	}
}

func cloneStep(donor, target *lab.Server) model.Step {
	return model.Step{Kind: model.Clone, Target: addr(target), Source: addr(donor), Wait: topology.Duration(time.Minute)}
}

// cloneAndRestart completes a clone, and restarts mysqld as systemd does.
func cloneAndRestart(t *testing.T, donor, target *lab.Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	ended, back := target.Ended(), make(chan error, 1)
	go func() {
		select {
		case <-ended:
			back <- target.Start(ctx)
		case <-ctx.Done():
			back <- ctx.Err()
		}
	}()
	must(t, servers(t, testConfig()).Do(ctx, cloneStep(donor, target)))
	must(t, <-back)
}

// restartCrashed starts a server again that has crashed. MySQL 9.7 sometimes does so when its clone
// is killed.
func restartCrashed(t *testing.T, target *lab.Server) {
	t.Helper()
	must(t, lab.Eventually(testContext(t), "the server answers", 10*time.Millisecond, func() (bool, string) {
		if !target.Running() {
			t.Logf("mysqld has crashed: %s", target.LogTail(50))
			must(t, target.Start(testContext(t)))
		}
		_, err := target.Row(testContext(t), "SELECT 1")
		return err == nil, fmt.Sprint(err)
	}))
}

// Operators create accounts on the primary. A GRANT that fails on a replica would stop its
// replication.
func TestGrantsReplicateToServersWithoutThePlugin(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	top := startReplication(t, lab.Spec{Servers: 2})
	donor, target := top.Servers[0], top.Servers[1]
	whileOpen(t, target, "UNINSTALL PLUGIN clone")
	must(t, donor.Exec(testContext(t), slices.Concat(Grants(string(lab.MySQL)), RescueGrants(string(lab.MySQL), true),
		CloneGrants())...))
	write(t, donor, 1)
	hasWritten(t, target, 1)
}

func TestADivergedMySQLServerIsCloned(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	donor, target := cloneable(t)
	must(t, target.Exec(testContext(t), "STOP REPLICA", "RESET REPLICA ALL"))
	whileOpen(t, target, "INSERT INTO lab.writes VALUES (9, 9)")
	write(t, donor, 1)
	sv := servers(t, testConfig())
	step := cloneStep(donor, target)

	must(t, target.SetWritable(testContext(t), true))
	if err := sv.Do(testContext(t), step); err == nil || !strings.Contains(err.Error(), "not read-only") {
		t.Errorf("of a server that accepts writes: %v", err)
	}
	must(t, target.SetWritable(testContext(t), false))
	wrong := step
	wrong.Source = "127.0.0.1:1"
	if err := sv.Do(testContext(t), wrong); err == nil || strings.Contains(err.Error(), lab.RemoraUser.Password) {
		t.Errorf("from nobody: %v", err)
	}
	if !look(t, target).SuperReadOnly {
		t.Error("after an attempt in vain it is open for Remora's like")
	}

	cloneAndRestart(t, donor, target)
	st := look(t, target)
	if !st.SuperReadOnly || !covers(look(t, donor), st) {
		t.Errorf("cloned: closed %v, it stands at %s, its donor at %s", st.SuperReadOnly, st.Executed,
			look(t, donor).Executed)
	}
	must(t, sv.Do(testContext(t), model.Step{Kind: model.Repoint, Target: addr(target), Source: addr(donor)}))
	write(t, donor, 2)
	hasWritten(t, target, 2)
	if row, err := target.Row(testContext(t), "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=9"); err != nil ||
		row["n"] != "0" {
		t.Errorf("its own row: %v (%v)", row, err)
	}
}

func TestADonorThatDiesDuringThePluginInstallation(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	top := startReplication(t, lab.Spec{Servers: 2})
	donor, target := top.Servers[0], top.Servers[1]
	must(t, donor.Exec(testContext(t), "UNINSTALL PLUGIN clone"))
	s := servers(t, testConfig())
	var once sync.Once
	s.Confirm = func(context.Context) error {
		once.Do(func() { must(t, donor.Kill()) })
		return nil
	}
	err := s.Do(testContext(t), model.Step{Kind: model.Clone, Target: addr(target), Source: addr(donor)})
	if err == nil || !strings.Contains(err.Error(), "the clone plugin on the donor") {
		t.Errorf("%v", err)
	}
	if src := look(t, target).Source(); src == nil || src.SQL != topology.ThreadYes {
		t.Errorf("%+v", src)
	}
}

func TestACloneThatWouldEmptyATableIsRefused(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	donor, target := cloneable(t)
	unlogged(t, donor, "CREATE TABLE lab.plain (id INT) ENGINE=MyISAM")
	err := servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Clone, Target: addr(target),
		Source: addr(donor)})
	if err == nil || errors.Is(err, model.ErrDataGone) || !strings.Contains(err.Error(), "lab.plain (MyISAM)") {
		t.Errorf("%v", err)
	}
}

// The copy replaces mysql.plugin, which does not list a plugin that an option file loads.
func TestACloneThatRemovesItsOwnPlugin(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	donor, target := cloneable(t)
	unlogged(t, donor, "DELETE FROM mysql.plugin WHERE name='clone'")
	t.Cleanup(func() { must(t, donor.Kill()) }) // no other test may get this server
	cloneAndRestart(t, donor, target)
	if !look(t, target).SuperReadOnly {
		t.Error("it is left open")
	}
}

func TestAnEarlierCloneDoesNotCountForALostStatement(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has no CLONE")
	donor, target := cloneable(t)
	cloneAndRestart(t, donor, target)
	s := servers(t, testConfig())
	s.Confirm = func(ctx context.Context) error {
		row, err := target.Row(ctx, "SELECT @@clone_valid_donor_list AS donor")
		if row["donor"] != "" { // the next statement is CLONE
			return errors.New("lost")
		}
		return err
	}
	if err := s.Do(testContext(t), cloneStep(donor, target)); err == nil || !strings.Contains(err.Error(), "no record") {
		t.Errorf("%v", err)
	}
}
