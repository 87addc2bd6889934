package incidents

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// does runs a command that must succeed.
func does(t *testing.T, ctx context.Context, f *fleet.Fleet, args ...string) string {
	t.Helper()
	out, code := remora(t, ctx, f, args...)
	if code != 0 {
		t.Fatalf("remora %v: exit code %d: %s", args, code, out)
	}
	return out
}

// https://github.com/patroni/patroni/issues/768: the tool continues to choose the replicas that
// must acknowledge although it is paused. Remora does not. If writes wait for that reason, the
// status says that the pause has to end.
func TestWritesThatWaitForTheEndOfAPause(t *testing.T) {
	if lab.DefaultFlavor() == lab.MySQL {
		t.Skip("the statements are MariaDB's")
	}
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}}})
	clientsWrite(t, ctx, f)
	does(t, ctx, f, "pause", fleet.Cluster, "--for", "1h", "--reason", "new disks")
	must(t, f.DB.Servers[1].Exec(ctx, "SET GLOBAL rpl_semi_sync_slave_enabled=0", "STOP SLAVE IO_THREAD",
		"START SLAVE IO_THREAD"))
	says(t, ctx, f, "status -v", 2, "NOBODY CAN WRITE", "Skipped",
		"remora resume main")
	does(t, ctx, f, "resume", fleet.Cluster)
	clientsWrite(t, ctx, f)
}

// https://github.com/patroni/patroni/pull/2776: during a pause somebody promotes a replica by hand
// and stops the primary. After the pause the old primary does not find its place.
func TestAPromotionByHandDuringAPause(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
	load := writing(t, ctx, f)
	old, next := f.DB.Servers[0], f.DB.Servers[1]
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "work manually")
	must(t, old.Stop(ctx))
	must(t, next.StopReplication(ctx))
	must(t, next.Exec(ctx, "RESET REPLICA ALL"))
	must(t, next.SetWritable(ctx, true))
	says(t, ctx, f, "status -v", 2, "NOBODY CAN WRITE", "remora failover main")
	says(t, ctx, f, "failover main --yes --to "+next.Addr, 3, "does not replicate", "even if the primary is dead")
	must(t, next.Follow(ctx, old, 0))
	says(t, ctx, f, "failover main --yes --to "+next.Addr, 0)
	clientsWrite(t, ctx, f)
	must(t, old.Start(ctx))
	does(t, ctx, f, "resume", fleet.Cluster)
	keptEverywhere(t, ctx, f, load)
}

// https://github.com/openark/orchestrator/pull/665: disabled recoveries also prevent what an operator
// asks for. In a paused cluster, a switchover leaves nothing to do that the pause would prevent.
func TestASwitchoverAndAFailoverDuringAPause(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{
		Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: true}}})
	load := writing(t, ctx, f)
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "work manually")
	complete := func() {
		eventually(t, ctx, "a cluster without anything left to do", func() (bool, string) {
			c, err := status(ctx, f)
			return err == nil && c.Recovery == nil && len(c.Suppressed) == 0 && c.Writes.Possible == failover.WritesPossible,
				fmt.Sprint(c.Message, c.Suppressed, err)
		})
	}
	old := f.DB.Servers[1]
	says(t, ctx, f, "switchover main --to "+old.Addr, 0)
	complete()
	must(t, old.Kill())
	eventually(t, ctx, "the suppressed failover", func() (bool, string) {
		c, err := status(ctx, f)
		return err == nil && len(c.Suppressed) > 0, c.Message
	})
	says(t, ctx, f, "failover main --yes", 0)
	complete()
	clientsWrite(t, ctx, f)
	must(t, old.Start(ctx))
	does(t, ctx, f, "resume", fleet.Cluster)
	keptEverywhere(t, ctx, f, load)
}

// https://github.com/patroni/patroni/issues/62: the primary restarts and stays read-only. During a
// pause Remora leaves it so, and the status says what to do.
func TestThePrimaryRestartsDuringAPause(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{})
	primary := f.DB.Primary()
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "new version")
	must(t, primary.Stop(ctx))
	must(t, primary.Start(ctx))
	says(t, ctx, f, "status -v", 2, "NOBODY CAN WRITE",
		"remora resume main", "remora set-writable main")
	does(t, ctx, f, "resume", fleet.Cluster)
	clientsWrite(t, ctx, f)
	if now, err := f.Primary(ctx); err != nil || now != primary {
		t.Errorf("the primary is %v, %v", now, err)
	}
}

// https://github.com/openark/orchestrator/issues/1296: the leader dies with the primary, just after
// it has announced the failover. Nobody continues it. Here a pause begins at that moment too.
func TestAPauseBeginsDuringAFailoverWhoseLeaderDies(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Nodes: 3, Topology: lab.Spec{Servers: 3}})
	load := writing(t, ctx, f)
	old := f.DB.Primary()
	leader, err := f.Leader(ctx)
	must(t, err)
	must(t, old.Kill())
	eventually(t, ctx, "the start of the failover", func() (bool, string) {
		list, err := f.Recoveries(ctx)
		return err == nil && len(list) > 0, fmt.Sprint(err)
	})
	out, _ := remora(t, ctx, f, "pause", fleet.Cluster, "--reason", "what happens?")
	t.Log(out)
	must(t, leader.Kill())
	must(t, leader.Start(ctx))
	clientsWrite(t, ctx, f)
	eventually(t, ctx, "the other replica to follow", func() (bool, string) {
		c, err := status(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		following := 0
		for _, s := range f.DB.Servers[1:] {
			if s.Addr != string(c.Primary) && s.Replicating(ctx) == nil {
				following++
			}
		}
		return c.Recovery == nil && following == 1, c.Message
	})
	must(t, old.Start(ctx))
	finds(t, ctx, f, "Paused", "")
	does(t, ctx, f, "resume", fleet.Cluster)
	keptEverywhere(t, ctx, f, load)
}

// https://github.com/vitessio/vitess/issues/17988: recoveries are disabled, and nobody remembers to
// enable them again. A pause with an end ends by itself, also if the leader has died meanwhile.
func TestAPauseEndsByItself(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Nodes: 3})
	does(t, ctx, f, "pause", fleet.Cluster, "--for", "15s", "--reason", "a short test")
	c, err := status(ctx, f)
	must(t, err)
	if c.Paused == nil {
		t.Fatal("the cluster is not paused")
	}
	must(t, f.DB.Primary().Kill())
	leader, err := f.Leader(ctx)
	must(t, err)
	must(t, leader.Kill())
	must(t, leader.Start(ctx))
	clientsWrite(t, ctx, f)
	list, err := f.Recoveries(ctx)
	must(t, err)
	i := slices.IndexFunc(list, func(r failover.Recovery) bool { return r.Intent.Kind == failover.KindFailover })
	if i < 0 || list[i].Intent.At.Before(c.Paused.Until) {
		t.Errorf("the pause ended at %s; recoveries: %+v", c.Paused.Until, list)
	}
}

// changes are the statements in the general log of a server that change replication or settings.
func changes(t *testing.T, ctx context.Context, s *lab.Server) string {
	t.Helper()
	row, err := s.Row(ctx, "SELECT GROUP_CONCAT(CONVERT(argument USING utf8mb4) SEPARATOR '; ') AS list "+
		"FROM mysql.general_log WHERE user_host LIKE '"+lab.RemoraUser.Name+"%' AND "+
		"CONVERT(argument USING utf8mb4) REGEXP '^(START|STOP|RESET|CHANGE|KILL|SET GLOBAL)'")
	must(t, err)
	return row["list"]
}

// https://github.com/percona/orchestrator/pull/51: all recoveries are disabled, and the tool
// restarts the replication of all replicas because the primary does not answer.
func TestAPausedClusterIsNotTouchedWhileThePrimaryHangs(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
	does(t, ctx, f, "pause", fleet.Cluster, "--reason", "the storage is moved")
	for _, s := range f.DB.Replicas() {
		must(t, s.Exec(ctx, "SET GLOBAL log_output='TABLE'", "SET GLOBAL general_log=1"))
	}
	must(t, f.DB.Primary().Freeze())
	eventually(t, ctx, "the suppressed failover", func() (bool, string) {
		c, err := status(ctx, f)
		return err == nil && len(c.Suppressed) > 0, c.Message
	})
	since := time.Now()
	eventually(t, ctx, "more probes", func() (bool, string) { return time.Since(since) > 10*time.Second, "" })
	for _, s := range f.DB.Replicas() {
		row, err := s.Row(ctx, "SELECT COUNT(*) AS n FROM mysql.general_log WHERE user_host LIKE '"+lab.RemoraUser.Name+"%'")
		if err != nil || row["n"] == "0" {
			t.Errorf("%s logged no statement of Remora: %v", s.Name, err)
		}
		if list := changes(t, ctx, s); list != "" {
			t.Errorf("%s was changed: %s", s.Name, list)
		}
	}
	must(t, f.DB.Primary().Thaw())
	clientsWrite(t, ctx, f)
	eventually(t, ctx, "nothing left to do", func() (bool, string) {
		c, err := status(ctx, f)
		return err == nil && len(c.Suppressed) == 0, strings.Join(c.Suppressed, "; ")
	})
	does(t, ctx, f, "resume", fleet.Cluster)
	clientsWrite(t, ctx, f)
	list, err := f.Recoveries(ctx)
	must(t, err)
	if slices.ContainsFunc(list, func(r failover.Recovery) bool { return r.Intent.Kind == failover.KindFailover }) {
		t.Errorf("a failover followed the pause: %+v", list)
	}
}
