package fleet_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// diverge makes the primary write transactions that no replica receives, kills it, waits for the
// failover and restarts it. It returns the old primary.
func diverge(t *testing.T, ctx context.Context, f *fleet.Fleet, writes ...string) *lab.Server {
	t.Helper()
	old, err := f.Primary(ctx)
	must(t, err)
	others, err := replicas(ctx, f)
	must(t, err)
	for _, s := range others {
		must(t, s.StopReceiver(ctx))
	}
	must(t, old.Exec(ctx, writes...))
	must(t, old.Kill())
	eventually(t, ctx, "another primary", func() (bool, string) {
		now, err := f.Primary(ctx)
		return err == nil && now != old, fmt.Sprint(err)
	})
	startWhenMoved(t, ctx, others, old)
	must(t, old.Start(ctx))
	return old
}

var savedIn = regexp.MustCompile(`saved in (\S+) on node`)

func TestADivergedPrimaryIsSavedAndTakenBack(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, fleet.Options{Policy: "anti_flap: 0s"},
		lab.LoadOptions{Writers: 1, Pace: 10 * time.Millisecond})
	load.Stop()
	must(t, f.Converged(ctx))
	old := diverge(t, ctx, f, "INSERT INTO lab.writes VALUES (900, 1), (900, 2)",
		"UPDATE lab.writes SET seq=3 WHERE writer=900 AND seq=2", "INSERT INTO lab.writes VALUES (900, 9)")

	var diverged model.Finding
	eventually(t, ctx, "its transactions to be saved", func() (bool, string) {
		diverged = found(t, ctx, f, "OldPrimaryDiverged", old.Addr)
		return savedIn.MatchString(diverged.Message), diverged.Message
	})
	file := savedIn.FindStringSubmatch(diverged.Message)[1]
	text, err := os.ReadFile(file)
	must(t, err)
	for _, want := range []string{
		"INSERT INTO `lab`.`writes` (`writer`, `seq`) VALUES (900, 1)",
		"INSERT INTO `lab`.`writes` (`writer`, `seq`) VALUES (900, 2)",
		"UPDATE `lab`.`writes` SET `writer`=900, `seq`=3 WHERE `writer`=900 AND `seq`=2 LIMIT 1", old.Addr,
		"3 transactions, 4 changes",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the file lacks %q:\n%s", want, text)
		}
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("its mode is %v (%v)", info.Mode(), err)
	}
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(file), "*.part")); len(left) > 0 {
		t.Errorf("parts are left over: %q", left)
	}
	eventually(t, ctx, "the history to name the file", func() (bool, string) { // that is the next commit
		lost := newest(t, ctx, f).Lost
		return len(lost) > 0 && strings.Contains(lost[len(lost)-1].Message, file), fmt.Sprint(lost)
	})
	// A heartbeat may have been committed after the receivers had stopped. Its row is reverted too.
	primary, err := f.Primary(ctx)
	must(t, err)
	shared := heartbeatRows(t, ctx, primary)
	errant := slices.DeleteFunc(heartbeatRows(t, ctx, old), func(row string) bool { return slices.Contains(shared, row) })
	rejoinByDiscard(t, ctx, f, old, 4+len(errant))
}

// heartbeatRows returns the keys of the heartbeats on a server. The table may not exist yet.
func heartbeatRows(t *testing.T, ctx context.Context, s *lab.Server) []string {
	t.Helper()
	row, err := s.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.TABLES WHERE TABLE_NAME = 'heartbeat'")
	must(t, err)
	if row["n"] == "0" {
		return nil
	}
	row, err = s.Row(ctx, "SELECT COALESCE(GROUP_CONCAT(epoch, '/', sequence SEPARATOR ' '), '') AS list"+
		" FROM remora.heartbeat")
	must(t, err)
	return strings.Fields(row["list"])
}

// rejoinByDiscard rejoins a diverged server. The command is refused without a method, then shows a
// preview, then reverts exactly the extra transactions.
func rejoinByDiscard(t *testing.T, ctx context.Context, f *fleet.Fleet, old *lab.Server, rows int) {
	t.Helper()
	remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, old.Addr).
		want(t, 3, "3 transactions", "--discard", "--clone", "saved in")
	remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, old.Addr, "--discard", "--dry-run").
		want(t, 0, fmt.Sprintf("revert %d row changes", rows), "revert errant transactions on "+old.Addr)
	remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, old.Addr, "--discard").want(t, 3, "add --yes")
	if row, err := old.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=900"); err != nil || row["n"] != "3" {
		t.Errorf("without --yes its rows are %v (%v)", row, err)
	}
	remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, old.Addr, "--discard", "--yes").
		want(t, 0, old.Addr+" is a replica of the primary again")
	must(t, f.Converged(ctx))
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (901, 1)"))
	eventually(t, ctx, "the old primary to have the primary's rows and no others", func() (bool, string) {
		const sum = "SELECT GROUP_CONCAT(writer, '/', seq ORDER BY writer, seq) AS rows_ FROM lab.writes WHERE writer >= 900"
		a, err := primary.Row(ctx, sum)
		if err != nil {
			return false, err.Error()
		}
		b, err := old.Row(ctx, sum)
		return err == nil && a["rows_"] == b["rows_"] && b["rows_"] == "901/1", fmt.Sprint(a, b, err)
	})
}

// TestADivergedPrimaryIsClonedAnew kills the leader during the clone. The next leader knows that
// the server has no data, and completes the rejoin.
func TestADivergedPrimaryIsClonedAnew(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	if lab.DefaultFlavor() != lab.MySQL {
		t.Skip("MariaDB has no CLONE")
	}
	ctx, f, load := start(t, fleet.Options{Policy: "anti_flap: 0s"},
		lab.LoadOptions{Writers: 1, Pace: 10 * time.Millisecond})
	load.Stop()
	must(t, f.Converged(ctx))
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, primary.Exec(ctx, "GRANT CLONE_ADMIN, BACKUP_ADMIN, INSERT ON *.* TO remora@`%`",
		"GRANT SELECT ON performance_schema.* TO remora@`%`"))
	must(t, f.Converged(ctx))
	old := diverge(t, ctx, f, "INSERT INTO lab.writes VALUES (900, 1)")
	found(t, ctx, f, "OldPrimaryDiverged", old.Addr)
	must(t, old.SlowDownClone(ctx, 10*time.Second)) // usually longer than the election
	go restartAfterClones(ctx, old)

	leader, err := f.Leader(ctx)
	must(t, err)
	first := make(chan output, 1)
	go func() {
		first <- remora(t, ctx, f, "", "server", "rejoin", fleet.Cluster, old.Addr, "--clone", "--yes")
	}()
	must(t, old.AwaitEmptiedByClone(ctx))
	must(t, leader.Kill())
	found(t, ctx, f, "RejoinUnderWay", old.Addr)
	must(t, leader.Start(ctx))

	// MySQL goes on with the clone. The next leader waits for it, or repeats it if it has ended.
	<-first // its request may have ended with the leader
	remora(t, ctx, f, "", "operation", "show", "--wait").want(t, 0, "succeeded")
	must(t, f.Converged(ctx))
	if row, err := old.Row(ctx, "SELECT COUNT(*) AS n FROM lab.writes WHERE writer=900"); err != nil || row["n"] != "0" {
		t.Errorf("its own row: %v (%v)", row, err)
	}
}

// restartAfterClones starts MySQL again whenever it has shut down, as systemd does.
func restartAfterClones(ctx context.Context, s *lab.Server) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.Ended():
		}
		if err := s.Start(ctx); err != nil {
			return // the lab is closed, or the test notices a server that is missing
		}
	}
}

// startWhenMoved starts stopped receivers as a person does, after Remora has given them a new
// source.
func startWhenMoved(t *testing.T, ctx context.Context, replicas []*lab.Server, old *lab.Server) {
	t.Helper()
	for _, s := range replicas {
		eventually(t, ctx, "a new source for "+s.Name, func() (bool, string) {
			r, err := s.Replica(ctx)
			return err == nil && (r == nil || r.SourcePort != old.Port), fmt.Sprint(r, err)
		})
		if r, _ := s.Replica(ctx); r != nil {
			must(t, s.StartReceiver(ctx))
		}
	}
}
