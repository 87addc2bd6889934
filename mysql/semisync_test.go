package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// bare starts servers without semi-sync settings.
func bare(t *testing.T, servers int) *lab.Topology {
	t.Helper()
	top := startReplication(t, lab.Spec{Servers: servers})
	leastPrivileges(t, top)
	return top
}

// writing starts a write. The channel gets its result.
func writing(t *testing.T, s *lab.Server, seq int) <-chan error {
	t.Helper()
	done, ended := make(chan error, 1), make(chan struct{})
	ctx := testContext(t)
	go func() {
		defer close(ended)
		done <- s.Exec(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", seq))
	}()
	t.Cleanup(func() {
		// A waiting commit would delay the end of the server.
		must(t, s.SetSemiSync(testContext(t), false))
		<-ended
	})
	return done
}

func waits(t *testing.T, s *lab.Server) {
	t.Helper()
	eventually(t, "a session that waits", func() (bool, string) {
		return look(t, s).SemiSync.Waiting > 0, "none waits"
	})
}

func TestSetSemiSyncOnServersThatKeepTheirRoles(t *testing.T) {
	top := bare(t, 2)
	s := servers(t, testConfig())
	primary, replica := top.Servers[0], top.Servers[1]

	twice(t, s, model.Step{Kind: model.SetSemiSync, Target: addr(replica),
		SemiSync: &model.SemiSyncPlan{Replica: true}})
	st := look(t, replica)
	if src := st.Source(); !st.SemiSync.ReplicaActive || src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes {
		t.Errorf("the replica: %+v, %+v", st.SemiSync, src)
	}
	plan := &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}
	if unmet := plan.Unmet(look(t, primary)).String(); !strings.Contains(unmet, "off") ||
		!strings.Contains(unmet, in(primary, "AFTER_COMMIT", "instead of infinite")) {
		t.Errorf("before it is set: %q", unmet)
	}
	twice(t, s, model.Step{Kind: model.SetSemiSync, Target: addr(primary), SemiSync: plan})
	have := look(t, primary).SemiSync
	if !have.WaitsWithoutLimit() || have.WaitPoint != "AFTER_SYNC" {
		t.Errorf("the primary: %+v", have)
	}
	eventually(t, "the primary counts its replica", func() (bool, string) {
		have := look(t, primary).SemiSync
		return have.Clients == 1, fmt.Sprintf("%+v", have)
	})
	write(t, primary, 1)
	hasWritten(t, replica, 1)

	twice(t, s, model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Duration(90 * time.Second)}})
	if have := look(t, primary).SemiSync; have.WaitsWithoutLimit() || have.Timeout.D() != 90*time.Second {
		t.Errorf("with a timeout: %+v", have)
	}
}

func TestAPrimaryWhoseReplicasStoppedReceivingCommitsNothing(t *testing.T) {
	top := bare(t, 3)
	s := servers(t, testConfig())
	primary := top.Servers[0]
	for _, r := range top.Servers[1:] {
		must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(r),
			SemiSync: &model.SemiSyncPlan{Replica: true}}))
	}
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}}))
	write(t, primary, 1)
	for _, r := range top.Servers[1:] {
		hasWritten(t, r, 1) // one replica has acknowledged it, but the other may be late
		twice(t, s, model.Step{Kind: model.StopReceiving, Target: addr(r), Source: addr(primary)})
		if src := look(t, r).Source(); src.IO != topology.ThreadNo || src.SQL != topology.ThreadYes || src.IOError != "" {
			t.Errorf("a replica that was stopped: %+v", src)
		}
	}
	done := writing(t, primary, 2)
	waits(t, primary)
	select {
	case err := <-done:
		t.Fatalf("nobody acknowledges, and the write ended: %v", err)
	default:
	}

	// After a rollback it has its old source again, and the write succeeds.
	twice(t, s, model.Step{Kind: model.Repoint, Target: addr(top.Servers[1]), Source: addr(primary),
		SemiSync: &model.SemiSyncPlan{Replica: true}})
	must(t, <-done)
	hasWritten(t, top.Servers[1], 2)
}

func TestStopReceivingKeepsUnappliedTransactions(t *testing.T) {
	top := bare(t, 2)
	s := servers(t, testConfig())
	primary, replica := top.Servers[0], top.Servers[1]
	must(t, replica.StopApplier(testContext(t)))
	write(t, primary, 7)
	eventually(t, "the write in the relay log", func() (bool, string) {
		return look(t, replica).Received().Contains(look(t, primary).Executed), "not received"
	})
	twice(t, s, model.Step{Kind: model.StopReceiving, Target: addr(replica), Source: addr(primary)})
	must(t, primary.Kill())
	twice(t, s, model.Step{Kind: model.ApplyRelayLog, Target: addr(replica)})
	hasWritten(t, replica, 7)
}

// The next step uses the session of StopReceiving. It checks the identity all the same, and logs in
// again if that session has ended.
func TestTheSessionOfAnActIsKeptForTheNextOne(t *testing.T) {
	top := bare(t, 2)
	s, replica := servers(t, testConfig()), top.Servers[1]
	var refusal error
	s.CheckIdentity = func(_ topology.Addr, id string) error {
		if id != look(t, replica).ID() {
			t.Errorf("the ID is %q", id)
		}
		return refusal
	}
	stop := model.Step{Kind: model.StopReceiving, Target: addr(replica), Source: addr(top.Servers[0])}
	must(t, s.Do(testContext(t), stop))
	refusal = errors.New("another server")
	if err := s.Do(testContext(t), stop); !errors.Is(err, refusal) {
		t.Fatalf("the identity was not checked: %v", err)
	}
	refusal = nil
	must(t, s.Do(testContext(t), stop))
	if kept := s.held.take(addr(replica)); kept != nil {
		must(t, replica.Exec(testContext(t), fmt.Sprint("KILL ", kept.ID)))
		eventually(t, "the end of the session", func() (bool, string) { return kept.Broken(), "it is open" })
		s.held.put(addr(replica), kept)
	}
	must(t, s.Do(testContext(t), stop))
}

func TestStopReceivingConcernsOneSourceOnly(t *testing.T) {
	top := bare(t, 2)
	s := servers(t, testConfig())
	replica := top.Servers[1]
	twice(t, s, model.Step{Kind: model.StopReceiving, Target: addr(replica), Source: "elsewhere:3306"})
	if src := look(t, replica).Source(); src.IO != topology.ThreadYes {
		t.Errorf("it receives from another source, and its IO thread is %s", src.IO)
	}
}

func TestDisablingSemiSyncReleasesWaitingSessions(t *testing.T) {
	top := bare(t, 2)
	s := servers(t, testConfig())
	primary := top.Servers[0]
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}}))
	done := writing(t, primary, 1)
	waits(t, primary)
	twice(t, s, model.Step{Kind: model.SetSemiSync, Target: addr(primary), SemiSync: &model.SemiSyncPlan{}})
	must(t, <-done)
	if st := look(t, primary); st.SemiSync.SourceEnabled {
		t.Errorf("it is on: %+v", st.SemiSync)
	}
}

// A forced failover sets a primary read-only that has no replicas left. Its clients commit as a
// group, and one session waits for all of them. No client may get a confirmation.
func TestSetReadOnlyConfirmsNoUnacknowledgedCommit(t *testing.T) {
	top := bare(t, 2)
	s := servers(t, testConfig())
	primary := top.Servers[0]
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}}))
	const clients = 12
	told := make(chan error, clients)
	for n := range clients {
		ctx, conn := testContext(t), sessionOf(t, primary, lab.AppUser)
		go func() {
			_, err := conn.ExecContext(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", n))
			told <- err
		}()
	}
	waits(t, primary)
	eventually(t, "all to commit", func() (bool, string) {
		row, err := primary.Row(testContext(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST"+
			" WHERE INFO LIKE 'INSERT INTO lab.writes%'")
		return err == nil && row["n"] == fmt.Sprint(clients), fmt.Sprint(row, err)
	})
	twice(t, s, model.Step{Kind: model.SetReadOnly, Target: addr(primary)})
	for range clients {
		if err := <-told; err == nil {
			t.Error("a client was told that its write is committed, and no replica has it")
		}
	}
}

// After a restart, replicas acknowledge nothing until semi-sync is enabled again. They never
// acknowledge the transactions that they received before, so these commits would block all writes.
func TestCommitsThatReplicasHaveAreReleased(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true, SemiSyncTimeout: time.Hour}})
	s, primary, replica := servers(t, testConfig()), top.Servers[0], top.Servers[1]
	mute := in(replica, "rpl_semi_sync_slave_enabled", "rpl_semi_sync_replica_enabled")
	must(t, replica.Exec(testContext(t), "SET GLOBAL "+mute+"=0"))
	must(t, replica.StopReceiver(testContext(t)))
	must(t, replica.StartReceiver(testContext(t)))
	const clients = 5
	told := make(chan error, clients)
	for n := range clients {
		ctx, conn := testContext(t), sessionOf(t, primary, lab.AppUser)
		go func() {
			_, err := conn.ExecContext(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (1, %d)", n))
			told <- err
		}()
	}
	waits(t, primary)
	eventually(t, "the replica to have a write", func() (bool, string) {
		row, err := replica.Row(testContext(t), "SELECT COUNT(*) AS n FROM lab.writes")
		return err == nil && row["n"] != "0", fmt.Sprint(row, err)
	})
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(replica),
		SemiSync: &model.SemiSyncPlan{Replica: true}}))
	release := model.Step{Kind: model.ReleaseCommits, Target: addr(primary)}
	if look(t, primary).Flavor == "mariadb" { // a KILL would also confirm commits that nobody has checked
		must(t, s.Do(testContext(t), release))
		if look(t, primary).SemiSync.Waiting == 0 {
			t.Fatal("a commit was released that the step does not name")
		}
	}
	release.Until = look(t, primary).Executed
	must(t, s.Do(testContext(t), release))
	failed := 0
	for range clients {
		if err := <-told; err != nil {
			t.Log(err)
			failed++
		}
	}
	if failed > 1 {
		t.Errorf("%d of %d clients got an error", failed, clients)
	}
}

// A semi-sync receiver contacts its source before it ends. Meanwhile it looks like a running
// receiver that does not acknowledge.
func TestAReceiverThatAnOperatorIsStoppingIsNotRestarted(t *testing.T) {
	top := bare(t, 2)
	s := servers(t, testConfig())
	replica := top.Servers[1]
	step := model.Step{Kind: model.SetSemiSync, Target: addr(replica),
		SemiSync: &model.SemiSyncPlan{Replica: true}}
	for range 20 {
		twice(t, s, step)
		stopped := make(chan error, 1)
		go func() { stopped <- replica.StopReceiver(testContext(t)) }()
		for len(stopped) == 0 {
			if st := look(t, replica); !st.SemiSync.ReplicaActive {
				_ = s.Do(testContext(t), step) // it may refuse
				break
			}
		}
		must(t, <-stopped)
		if src := look(t, replica).Source(); src.IO != topology.ThreadNo {
			t.Fatalf("the receiver runs again: %+v", src)
		}
		must(t, replica.StartReceiver(testContext(t)))
		eventually(t, "the receiver", func() (bool, string) {
			return look(t, replica).Source().IO == topology.ThreadYes, "it is not running"
		})
	}
}

// The statement of the release then waits too, and KILL does not end it.
func TestAReleaseWithoutAnAcknowledgementCanBeRepeated(t *testing.T) {
	only(t, lab.MySQL, "on MariaDB the release writes nothing")
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true, SemiSyncTimeout: time.Hour}})
	s, primary, replica := servers(t, withShortTimeouts(testConfig())), top.Servers[0], top.Servers[1]
	must(t, replica.Exec(testContext(t), "SET GLOBAL rpl_semi_sync_replica_enabled=0"))
	must(t, replica.StopReceiver(testContext(t)))
	must(t, replica.StartReceiver(testContext(t)))
	ctx, conn, told := testContext(t), sessionOf(t, primary, lab.AppUser), make(chan error, 1)
	go func() {
		_, err := conn.ExecContext(ctx, "INSERT INTO lab.writes VALUES (1, 1)")
		told <- err
	}()
	waits(t, primary)
	release := model.Step{Kind: model.ReleaseCommits, Target: addr(primary)}
	short, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if s.Do(short, release) == nil {
		t.Fatal("the release succeeded without an acknowledgement")
	}
	must(t, s.Do(ctx, model.Step{Kind: model.SetSemiSync, Target: addr(replica),
		SemiSync: &model.SemiSyncPlan{Replica: true}}))
	must(t, s.Do(ctx, release))
	must(t, <-told)
}

// The frozen replica stands for one behind a partition: its connection is neither used nor closed.
func TestAnOldPrimaryKeepsNoConnectionOfItsReplicas(t *testing.T) {
	only(t, lab.MariaDB, "an old dump thread does not block MySQL")
	top := bare(t, 3)
	s := servers(t, testConfig())
	old, next, lost := top.Servers[0], top.Servers[1], top.Servers[2]
	asReplica := &model.SemiSyncPlan{Replica: true}
	twice(t, s, model.Step{Kind: model.SetSemiSync, Target: addr(lost), SemiSync: asReplica})
	twice(t, s, model.Step{Kind: model.SetSemiSync, Target: addr(old),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}})
	eventually(t, "a semi-sync client", func() (bool, string) { return look(t, old).SemiSync.Clients == 1, "" })
	must(t, lost.Freeze())
	defer func() { must(t, lost.Thaw()) }()
	must(t, s.Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(next)}))

	twice(t, s, model.Step{Kind: model.Repoint, Target: addr(old), Source: addr(next), SemiSync: asReplica})

	eventually(t, "no semi-sync client", func() (bool, string) { return look(t, old).SemiSync.Clients == 0, "" })
}

// With two servers, clients of the new primary wait for the old one.
func TestAnOldPrimaryAcknowledgesBeforeItsSourceSideEnds(t *testing.T) {
	only(t, lab.MySQL, "MariaDB turns the source side off at once")
	top := bare(t, 2)
	ctx, s := testContext(t), servers(t, relayConfig())
	old, next := top.Servers[0], top.Servers[1]
	asPrimary := &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}
	must(t, s.Do(ctx, model.Step{Kind: model.SetSemiSync, Target: addr(old), SemiSync: asPrimary}))
	must(t, s.Do(ctx, model.Step{Kind: model.Promote, Target: addr(next), SemiSync: asPrimary}))
	slow, done := startRelay(t, old, "source_enabled=0"), make(chan error, 1)
	go func() {
		done <- s.Do(ctx, model.Step{Kind: model.Repoint, Target: slow.addr, Source: addr(next),
			SemiSync: &model.SemiSyncPlan{Replica: true}})
	}()
	select {
	case <-slow.holding:
	case err := <-done:
		t.Fatalf("the step has ended without turning the source side off: %v", err)
	}

	must(t, next.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))

	close(slow.release)
	must(t, <-done)
	written := look(t, next).Executed
	eventually(t, "the old primary applies the write", func() (bool, string) { return look(t, old).HasApplied(written), "it lags" })
	if got := look(t, old).SemiSync; got.SourceEnabled || !got.ReplicaActive {
		t.Errorf("the old primary has %+v", got)
	}
}
