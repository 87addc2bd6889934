package mysql

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// detune sets other values on a replica, such as the defaults of the server, and starts it.
func detune(t *testing.T, replica *lab.Server) {
	t.Helper()
	must(t, replica.StopReplication(testContext(t)))
	must(t, replica.Exec(testContext(t), in(replica,
		"CHANGE MASTER TO MASTER_CONNECT_RETRY=60, MASTER_HEARTBEAT_PERIOD=30",
		"CHANGE REPLICATION SOURCE TO SOURCE_CONNECT_RETRY=60, SOURCE_RETRY_COUNT=10, SOURCE_HEARTBEAT_PERIOD=30")))
	must(t, replica.StartReplication(testContext(t)))
	eventually(t, "the replica to receive", func() (bool, string) {
		src := look(t, replica).Source()
		return src.IO == topology.ThreadYes, src.IOError
	})
}

// tuned returns the current values of a channel.
func tuned(t *testing.T, replica *lab.Server) (retry, retries string, heartbeat time.Duration) {
	t.Helper()
	row, err := replica.Row(testContext(t), in(replica, "SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS"))
	must(t, err)
	return row["Connect_Retry"], row["Source_Retry_Count"], look(t, replica).Source().HeartbeatPeriod.D()
}

// receiver returns an ID of the current connection of a replica to its source.
func receiver(t *testing.T, source *lab.Server) string {
	t.Helper()
	row, err := source.Row(testContext(t), "SELECT GROUP_CONCAT(ID) AS ids FROM information_schema.PROCESSLIST"+
		" WHERE COMMAND LIKE 'Binlog Dump%'")
	must(t, err)
	return row["ids"]
}

func TestAReplicaThatHasItsSourceGetsTheOtherSettings(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	source, replica := top.Servers[0], top.Servers[1]
	s := servers(t, testConfig())
	seq := 0
	running := func(*lab.Server, context.Context) error { return nil }
	for _, do := range []model.StepKind{model.Repoint, model.StartReplica} {
		step := model.Step{Kind: do, Target: addr(replica), Source: addr(source)}
		for what, stop := range map[string]func(*lab.Server, context.Context) error{
			"nothing": running, "both threads": stops["both threads"], "the receiver": stops["the receiver"],
			"the applier": stops["the applier"],
		} {
			detune(t, replica)
			must(t, stop(replica, testContext(t)))
			seq++
			write(t, source, seq)
			must(t, s.Do(testContext(t), step))
			retry, retries, heartbeat := tuned(t, replica)
			if retry != "1" || retries != in(replica, "", "86400") || heartbeat != testConfig().HeartbeatPeriod.D() {
				t.Errorf("%s after a stop of %s: tries every %s s, %q times, heartbeat %v", do, what, retry, retries, heartbeat)
			}
			hasWritten(t, replica, seq)

			// The source may still list a connection for a short time that the previous act has ended.
			eventually(t, fmt.Sprintf("%s after a stop of %s leaves the connection of a replica that is as it shall be", do,
				what), func() (bool, string) {
				before := receiver(t, source)
				must(t, s.Do(testContext(t), step))
				now := receiver(t, source)
				return now == before && now != "", fmt.Sprintf("%q, was %q", now, before)
			})
		}
	}
}

// If a step is interrupted, the replica must still run afterwards. Otherwise it would look to the
// next leader as if an operator had stopped it.
func TestInterruptedSettingsLeaveTheReplicaRunning(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	source, replica := top.Servers[0], top.Servers[1]
	step := model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(source)}
	for after := 1; ; after++ {
		detune(t, replica)
		ctx, cancel := context.WithCancel(testContext(t))
		s, sent := servers(t, testConfig()), 0
		s.Confirm = func(context.Context) error {
			if sent++; sent > after {
				cancel() // as a recovery does, which has priority
			}
			return nil
		}
		err := s.Do(ctx, step)
		broken := ctx.Err() != nil
		cancel()
		if (err != nil) != broken {
			t.Errorf("broken off after %d statements: %t, and the answer is %v", after, broken, err)
		}
		write(t, source, after)
		hasWritten(t, replica, after)
		if !broken {
			break
		}
	}
}

// A change of a setting must not delete a relay log whose transactions the source has purged.
func TestSettingsKeepTheRelayLog(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Delayed: map[int]int{1: 3600}})
	leastPrivileges(t, top)
	source, replica := top.Servers[0], top.Servers[1]
	detune(t, replica)
	write(t, source, 1)
	received := func() (bool, string) {
		st := look(t, replica)
		return look(t, source).Executed.Equal(st.Executed.Union(st.Received())), st.Received().String()
	}
	eventually(t, "the replica to receive it", received)
	if replica.Flavor() == lab.MySQL {
		must(t, replica.StopReplication(testContext(t))) // then the next start of MariaDB's replication deletes the relay log
	} else {
		must(t, replica.StopReceiver(testContext(t)))
	}
	must(t, source.Exec(testContext(t), "FLUSH BINARY LOGS"))
	row, err := source.Row(testContext(t), since82(t, source, "SHOW MASTER STATUS", "SHOW BINARY LOG STATUS"))
	must(t, err)
	must(t, source.Exec(testContext(t), "PURGE BINARY LOGS TO '"+row["File"]+"'"))
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.StartReplica, Target: addr(replica),
		Source: addr(source)}))
	if still, now := received(); !still {
		t.Errorf("received is %s now", now)
	}
	_, _, heartbeat := tuned(t, replica)
	if want := map[bool]time.Duration{true: testConfig().HeartbeatPeriod.D(),
		false: 30 * time.Second}[replica.Flavor() == lab.MySQL]; heartbeat != want {
		t.Errorf("the heartbeat is %v, want %v", heartbeat, want)
	}
}
