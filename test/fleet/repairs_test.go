package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// TestAFleetMendsItself breaks replication and the writer in several temporary ways and in one
// permanent way.
func TestAFleetMendsItself(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	opts := measured
	opts.Policy += "\nrepair: {stopped: start, grace: 300ms, read_only_primary: always, ring: break, backoff: 200ms}"
	ctx, f, load := start(t, opts, lab.LoadOptions{Writers: 4, Pace: 10 * time.Millisecond})
	for _, trouble := range []struct {
		name string
		play func(*testing.T, context.Context, *fleet.Fleet, *lab.Server, *lab.Server)
	}{
		{"an applier that waited too long for a lock is started again", lockWait},
		{"replication that someone stopped is started after the grace", replicaStopped},
		{"a heartbeat that comes too seldom is repaired", seldomHeartbeat},
		{"a read-only writer is opened", primaryClosed},
		{"a ring is taken apart", ringOfTwo},
		{"a replica whose data differ is left alone, and told", duplicateKey},
	} {
		primary, err := f.Primary(ctx)
		must(t, err)
		others, err := replicas(ctx, f)
		must(t, err)
		if !t.Run(trouble.name, func(t *testing.T) { trouble.play(t, ctx, f, primary, others[0]) }) {
			return
		}
	}
	nothingLost(t, ctx, f, load)
}

// replicates waits until both threads of a replica run.
func replicates(t *testing.T, ctx context.Context, s *lab.Server) {
	t.Helper()
	eventually(t, ctx, s.Name+" to replicate", func() (bool, string) {
		r, err := s.Replica(ctx)
		return err == nil && r != nil && r.IO == "Yes" && r.SQL == "Yes", fmt.Sprintf("%+v, %v", r, err)
	})
}

// lockWait holds a row's lock on the replica until its applier gives up.
func lockWait(t *testing.T, ctx context.Context, f *fleet.Fleet, primary, replica *lab.Server) {
	must(t, primary.Exec(ctx, "CREATE TABLE lab.repaired (id INT PRIMARY KEY, who VARCHAR(10))",
		"INSERT INTO lab.repaired VALUES (0, 'primary')"))
	eventually(t, ctx, "the row on the replica", func() (bool, string) {
		row, err := replica.Row(ctx, "SELECT * FROM lab.repaired")
		return err == nil && len(row) > 0, ""
	})
	retries := "slave_transaction_retries"
	if replica.Flavor() == lab.MySQL {
		retries = "replica_transaction_retries"
	}
	must(t, replica.StopApplier(ctx))
	must(t, replica.Exec(ctx, "SET GLOBAL innodb_lock_wait_timeout=1", "SET GLOBAL "+retries+"=0"))
	if replica.Flavor() == lab.MariaDB { // the optimistic mode needs retries for its own conflicts
		must(t, replica.Exec(ctx, "SET GLOBAL slave_parallel_mode=conservative"))
	}
	must(t, replica.StartApplier(ctx))
	lock, err := replica.DB().BeginTx(ctx, nil)
	must(t, err)
	_, err = lock.ExecContext(ctx, "SELECT who FROM lab.repaired WHERE id=0 LOCK IN SHARE MODE")
	must(t, err)
	must(t, primary.Exec(ctx, "UPDATE lab.repaired SET who='again' WHERE id=0"))
	broken := found(t, ctx, f, "ReplicationBroken", replica.Addr)
	if !strings.Contains(broken.Message, "1205 (a lock wait timed out)") {
		t.Errorf("the finding says %q", broken.Message)
	}
	must(t, lock.Rollback())
	replicates(t, ctx, replica)
}

func replicaStopped(t *testing.T, ctx context.Context, f *fleet.Fleet, _, replica *lab.Server) {
	must(t, replica.StopReplication(ctx))
	found(t, ctx, f, "ReplicationStopped", replica.Addr)
	replicates(t, ctx, replica)
}

func seldomHeartbeat(t *testing.T, ctx context.Context, _ *fleet.Fleet, _, replica *lab.Server) {
	change, period := "CHANGE MASTER TO MASTER_HEARTBEAT_PERIOD=30", "SHOW ALL SLAVES STATUS"
	if replica.Flavor() == lab.MySQL {
		change, period = "CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD=30",
			"SELECT HEARTBEAT_INTERVAL AS Slave_heartbeat_period FROM performance_schema.replication_connection_configuration"
	}
	must(t, replica.StopReplication(ctx))
	must(t, replica.Exec(ctx, change))
	must(t, replica.StartReplication(ctx))
	eventually(t, ctx, "the policy's heartbeat", func() (bool, string) {
		row, err := replica.Row(ctx, period)
		return err == nil && strings.HasPrefix(row["Slave_heartbeat_period"], "0.5"),
			fmt.Sprint(row["Slave_heartbeat_period"], err)
	})
	replicates(t, ctx, replica)
}

func primaryClosed(t *testing.T, ctx context.Context, f *fleet.Fleet, primary, _ *lab.Server) {
	before := latestRecovery(ctx, f)
	must(t, primary.SetWritable(ctx, false)) // the finding may be cleared before the test sees it
	eventually(t, ctx, "the writer to be opened", func() (bool, string) {
		closed, err := primary.Closed(ctx)
		return err == nil && !closed, fmt.Sprint(err)
	})
	if after := latestRecovery(ctx, f); after != before {
		t.Errorf("a recovery was begun: %s", after)
	}
}

// latestRecovery is the id of the newest recovery, if there is one.
func latestRecovery(ctx context.Context, f *fleet.Fleet) string {
	list, err := f.Recoveries(ctx)
	if err != nil || len(list) == 0 {
		return ""
	}
	return list[0].Intent.ID
}

func ringOfTwo(t *testing.T, ctx context.Context, _ *fleet.Fleet, primary, replica *lab.Server) {
	must(t, primary.Follow(ctx, replica, 0)) // the repair can clear the finding within milliseconds
	eventually(t, ctx, "the ring to be taken apart", func() (bool, string) {
		r, err := primary.Replica(ctx)
		return err == nil && r == nil, fmt.Sprintf("%+v, %v", r, err)
	})
}

// duplicateKey: a row is deleted only on the primary, so that inserting it again fails on a
// replica.
func duplicateKey(t *testing.T, ctx context.Context, f *fleet.Fleet, primary, replica *lab.Server) {
	must(t, primary.Exec(ctx, "SET sql_log_bin=0", "DELETE FROM lab.repaired WHERE id=0", "SET sql_log_bin=1",
		"INSERT INTO lab.repaired VALUES (0, 'anew')"))
	broken := found(t, ctx, f, "ReplicationBroken", replica.Addr)
	if !strings.Contains(broken.Message, "1062 (duplicate key)") || strings.Contains(broken.Message, "started again") {
		t.Errorf("the finding says %q", broken.Message)
	}
	c := ledState(t, ctx, f)
	if strings.Contains(c.Message, "repairing") {
		t.Errorf("it is being repaired: %s", c.Message)
	}
	others, err := replicas(ctx, f)
	must(t, err)
	for _, s := range others {
		eventually(t, ctx, "the row to be deleted on "+s.Name, func() (bool, string) { // Remora may close it at any moment
			err := errors.Join(s.SetWritable(ctx, true),
				s.Exec(ctx, "SET sql_log_bin=0", "DELETE FROM lab.repaired WHERE id=0", "SET sql_log_bin=1"),
				s.SetWritable(ctx, false))
			return err == nil, fmt.Sprint(err)
		})
		// closing it ends sessions, also those of our pool
		eventually(t, ctx, s.Name+" to be started", func() (bool, string) {
			err := s.StartReplication(ctx)
			return err == nil, fmt.Sprint(err)
		})
		replicates(t, ctx, s)
	}
}
