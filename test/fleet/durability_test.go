package fleet_test

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// promotion is the step that opened the new primary.
func promotion(t *testing.T, r model.Recovery) model.Step {
	t.Helper()
	i := slices.IndexFunc(r.Steps, func(s model.StepResult) bool { return s.Step.Kind == model.Promote })
	if i < 0 {
		t.Fatalf("nobody was promoted: %+v", r)
	}
	return r.Steps[i].Step
}

// TestASidecarThatIsNotHeardDoesNotHoldUpAFailover: a sidecar freezes while its proxy runs, and the
// primary dies. With the durability fence, the failover does not wait for the lease. It does wait
// if the primary's semi-sync timeout can expire.
func TestASidecarThatIsNotHeardDoesNotHoldUpAFailover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, policy string
		left         bool // the proxy was left behind
		lease        time.Duration
	}{
		{"with the durability fence", "anti_flap: 0s", true, 10 * time.Minute},
		{"without it, for the timeout may end", "anti_flap: 0s\nsemi_sync: {timeout: 1h}", false, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, f, load := start(t, fleet.Options{Topology: measured.Topology, Policy: c.policy, LeaseTTL: c.lease},
				lab.LoadOptions{Writers: 6, Pace: 10 * time.Millisecond})
			node := f.Sidecars[follower(t, ctx, f)]
			r, err := f.ApplyFault(ctx, load, "kill beside a frozen sidecar", func(p *lab.Server) error {
				if err := node.Freeze(); err != nil {
					return err
				}
				return p.Kill()
			}, node.Thaw)
			must(t, err)
			why := "" // the promotion need not wait for the proxies, so only the route shows the result
			for _, s := range r.Recovery.Steps {
				if s.Step.Kind == model.CommitRoute {
					why = s.Step.Reason
				}
			}
			t.Logf("%s; %s", r, why)
			left := strings.Contains(why, node.Name+" has not confirmed that it stopped sending writes")
			if left != c.left {
				t.Errorf("it was left behind: %t, want %t: %s", left, c.left, why)
			}
			_, err = f.ReturnServer(ctx, r.From)
			must(t, err)
			nothingLost(t, ctx, f, load)
		})
	}
}

// TestAProxyThatWasLeftBehindCommitsNothing: the primary freezes together with a sidecar, and thaws
// when another one was promoted. The sidecar's proxy sends it writes all the while.
func TestAProxyThatWasLeftBehindCommitsNothing(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, all := start(t, measured, lab.LoadOptions{})
	all.Stop()
	i := follower(t, ctx, f)
	node, proxy := f.Sidecars[i], f.Proxies[i]
	clients := lab.LoadOptions{Addrs: slices.Delete(f.ClientAddrs(), i, i+1), Writers: 6, Pace: 10 * time.Millisecond}
	load, err := f.Lab.Load(ctx, clients)
	must(t, err)
	clients.Addrs, clients.Timeout = []string{proxy.ClientAddr}, 2*time.Second
	behind, err := f.Lab.Load(ctx, clients)
	must(t, err)

	r, err := f.ApplyFault(ctx, load, "freeze with a sidecar", func(p *lab.Server) error {
		if err := node.Freeze(); err != nil {
			return err
		}
		return p.Freeze()
	}, nil)
	must(t, err)
	t.Logf("%s; %s", r, promotion(t, r.Recovery).Reason)
	opens(t, ctx, proxy, r.From.Addr) // it still sends writes there
	promoted := time.Now()
	must(t, r.From.Thaw())
	eventually(t, ctx, r.From.Name+" is closed", func() (bool, string) {
		row, err := r.From.Row(ctx, "SELECT @@read_only AS closed")
		return err == nil && row["closed"] == "1", fmt.Sprint(err)
	})
	// A write that a replica acknowledged before the freeze may be confirmed only now.
	closed := time.Now()
	for _, back := range behind.AwaitWritesByClient(promoted) {
		if !back.IsZero() && back.Before(closed) {
			t.Errorf("a client of %s was told of a commit that it asked for after another primary was opened", proxy.Name)
		}
	}
	must(t, node.Thaw())
	opens(t, ctx, proxy, r.To.Addr)
	_, err = behind.AwaitWrites(ctx, time.Now())
	must(t, err)
	eventually(t, ctx, "the unacknowledged writes of its clients to be saved", func() (bool, string) {
		return len(snapshot(t, ctx, f).Rescued) > 0, "there is no file"
	})
	nothingLost(t, ctx, f, behind)
	nothingLost(t, ctx, f, load)
}

// A proxy hangs, so it is not fenced. A lock delays the move of the last replica, which crashes
// after the promotion. While the sidecars are frozen, it acknowledges a write of the old primary.
func TestAPromotionIsUndoneIfAReplicaReturnsToTheOldPrimary(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	suite.Long(t, "it must freeze the sidecars between two steps")
	t.Run("it stays up", func(t *testing.T) { returnToTheOldPrimary(t, false) })
	t.Run("it crashes again", func(t *testing.T) { returnToTheOldPrimary(t, true) })
}

func returnToTheOldPrimary(t *testing.T, crashesAgain bool) {
	options := measured
	options.Topology.Servers = 4
	ctx, f, all := start(t, options, lab.LoadOptions{})
	all.Stop()
	i := follower(t, ctx, f)
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: slices.Delete(f.ClientAddrs(), i, i+1), Writers: 6,
		Pace: 10 * time.Millisecond})
	must(t, err)
	others, err := replicas(ctx, f)
	must(t, err)
	last := others[len(others)-1]
	backup, err := last.DB().Conn(ctx)
	must(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(ctx, "FLUSH TABLES WITH READ LOCK")
	must(t, err)
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)

	old, err := f.Primary(ctx)
	must(t, err)
	must(t, f.Proxies[i].Freeze())
	must(t, old.Freeze())
	eventually(t, ctx, "a promotion", func() (bool, string) {
		return slices.ContainsFunc(others, func(s *lab.Server) bool {
			closed, err := s.Closed(ctx)
			return err == nil && !closed
		}), "all replicas are read-only"
	})
	for _, node := range f.Sidecars {
		must(t, node.Freeze())
	}
	must(t, last.Kill())
	killed := time.Now()
	eventually(t, ctx, "the shortest restart that the guarantees allow", func() (bool, string) {
		return time.Since(killed) > policy.Default().Detection.MaxAge.D(), ""
	})
	must(t, old.Thaw())
	must(t, last.Start(ctx))
	side := map[lab.Flavor]string{lab.MariaDB: "slave", lab.MySQL: "replica"}[last.Flavor()]
	must(t, last.StopReplication(ctx))
	must(t, last.Exec(ctx, "SET GLOBAL rpl_semi_sync_"+side+"_enabled=1")) // as an option file would
	must(t, last.StartReplication(ctx))
	must(t, old.Exec(ctx, "CREATE DATABASE acknowledged"))
	if crashesAgain {
		must(t, last.Kill())
	}
	for _, node := range f.Sidecars {
		must(t, node.Thaw())
	}
	must(t, f.Proxies[i].Thaw())
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	eventually(t, ctx, "the end of the recovery", func() (bool, string) {
		c := snapshot(t, ctx, f)
		return c.Intent == nil, fmt.Sprint(c.Intent)
	})
	primary, err := f.Primary(ctx)
	must(t, err)
	must(t, primary.Exec(ctx, "DROP DATABASE acknowledged"))
	nothingLost(t, ctx, f, load)
}

// TestWhoDisconnectsAcknowledgesNothing: clients give up while commits stand still, one
// after the other. MariaDB commits in groups, and ends the wait of a whole group with
// the session that waits for it.
func TestWhoDisconnectsAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	alsoOnMySQL(t)
	ctx, f, load := start(t, measured, lab.LoadOptions{})
	load.Stop()
	primary, err := f.Primary(ctx)
	must(t, err)
	eventually(t, ctx, "the timeout to be infinite", func() (bool, string) {
		c := snapshot(t, ctx, f)
		have := c.Snapshot.State(topology.Addr(primary.Addr)).SemiSync
		return have.WaitsWithoutLimit(), fmt.Sprintf("%+v", have)
	})
	others, err := replicas(ctx, f)
	must(t, err)
	must(t, each(ctx, others, (*lab.Server).StopReceiver))
	const clients = 10
	told := make([]chan error, clients)
	leave := make([]context.CancelFunc, clients)
	for i := range clients {
		db, err := sql.Open("mysql", f.Proxies[0].DSN(lab.AppUser, "lab"))
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		var client context.Context
		client, leave[i] = context.WithCancel(ctx)
		t.Cleanup(leave[i])
		told[i] = make(chan error, 1)
		go func() {
			_, err := db.ExecContext(client, fmt.Sprintf("INSERT INTO lab.writes VALUES (77, %d)", i))
			told[i] <- err
		}()
	}
	eventually(t, ctx, "all to commit", func() (bool, string) {
		row, err := primary.Row(ctx,
			"SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO lab.writes%'")
		return err == nil && row["n"] == fmt.Sprint(clients), fmt.Sprint(row, err)
	})
	for i := range clients {
		leave[i]()
		err := <-told[i]
		if err == nil {
			t.Fatalf("client %d was told that its write is committed, and no replica has it", i)
		}
		hold(ctx, 100*time.Millisecond) // for what the proxy does about it
	}
	must(t, each(ctx, others, (*lab.Server).StartReceiver))
	must(t, f.Converged(ctx))
}
