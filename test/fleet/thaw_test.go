package fleet_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// TestAThawedPrimaryIsKeptOut: a frozen primary still acts as the primary when it resumes. It is
// fenced before a proxy can send it anything. It rejoins only if the new primary has all its
// transactions.
func TestAThawedPrimaryIsKeptOut(t *testing.T) {
	t.Parallel()
	clients := lab.LoadOptions{Writers: 6, Pace: 10 * time.Millisecond}
	ctx, f, load := start(t, measured, clients)

	t.Run("contained", func(t *testing.T) {
		nothingLost(t, ctx, f, load) // ends the load: a thawed server executes what clients had sent
		p, err := f.Primary(ctx)
		must(t, err)
		must(t, p.Freeze())
		eventually(t, ctx, "another primary", func() (bool, string) {
			c, err := state(ctx, f)
			return err == nil && c.Mode == "open" && string(c.Primary) != p.Addr, c.Message
		})
		clients.Addrs = f.ClientAddrs()
		load, err = f.Lab.Load(ctx, clients)
		must(t, err)
		stop := neverRouted(t, ctx, f, p.Addr)
		took, err := f.ReturnServer(ctx, p)
		must(t, err)
		stop()
		t.Logf("%s replicates %s after it was thawed", p.Name, took.Round(time.Millisecond))
	})
	if t.Failed() { // the second part needs both replicas
		return
	}
	t.Run("with transactions of its own", func(t *testing.T) {
		awaitUptime(t, ctx, f) // the old primary may have been rebuilt; see docs/internals/guarantees.md
		var alone gtid.Set
		r, err := f.ApplyFault(ctx, load, "freeze", func(p *lab.Server) error {
			alone = freezeUnsent(t, ctx, f, p)
			return nil
		}, nil)
		must(t, err)
		t.Log(r)
		stop := neverRouted(t, ctx, f, r.From.Addr)
		_, err = f.ReturnServer(ctx, r.From)
		must(t, err)
		stop()
		saved := snapshot(t, ctx, f).Rescued
		if !slices.ContainsFunc(saved, func(file model.SavedFile) bool { return file.Set.Contains(alone) }) {
			t.Errorf("%s has rejoined, but %s is not saved: %v", r.From.Name, alone, saved)
		}
		nothingLost(t, ctx, f, load)
	})
}

// Remora reverts its own heartbeats that no replica has received.
func TestAThawedPrimaryWithAnUnsentHeartbeatRejoins(t *testing.T) {
	t.Parallel()
	ctx, f, load := start(t, fleet.Options{}, lab.LoadOptions{Writers: 1, Pace: 10 * time.Millisecond})
	load.Stop()
	old, err := f.Primary(ctx)
	must(t, err)
	eventually(t, ctx, "a heartbeat", func() (bool, string) { return len(heartbeatRows(t, ctx, old)) > 0, "none" })
	must(t, f.Converged(ctx))
	others, err := replicas(ctx, f)
	must(t, err)
	eventually(t, ctx, "a heartbeat that no replica has received", func() (bool, string) {
		must(t, each(ctx, others, (*lab.Server).StopReceiver))
		position, err := old.Position(ctx)
		must(t, err)
		return !slices.ContainsFunc(others, func(s *lab.Server) bool {
			r, err := s.Replica(ctx)
			must(t, err)
			return gtid.MustParse(r.Received).Contains(lastOf(t, ctx, old, position, 0))
		}), position
	})
	must(t, old.Freeze())
	eventually(t, ctx, "another primary", func() (bool, string) {
		c, err := state(ctx, f)
		return err == nil && c.Mode == "open" && string(c.Primary) != old.Addr, c.Message
	})
	must(t, old.Thaw())
	startWhenMoved(t, ctx, others, old)
	must(t, f.Converged(ctx))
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

// freezeUnsent freezes a primary while a client waits for the acknowledgement of transactions that
// no replica received. It returns the first of these transactions.
func freezeUnsent(t *testing.T, ctx context.Context, f *fleet.Fleet, p *lab.Server) (alone gtid.Set) {
	t.Helper()
	others, err := replicas(ctx, f)
	must(t, err)
	must(t, each(ctx, others, (*lab.Server).StopReceiver))
	beyond := 0
	if p.Flavor() == lab.MySQL {
		beyond = 1 // what waits for an acknowledgement does not count as executed there
	}
	// A client may also wait for a transaction that was received just before the receivers stopped.
	// Restart them until it commits. Otherwise it blocks all later ones.
	running := false
	eventually(t, ctx, "a client to wait for the acknowledgement of what no replica received", func() (bool, string) {
		if running {
			pos, err := p.Position(ctx)
			must(t, err)
			if lastOf(t, ctx, p, pos, beyond).Equal(alone) {
				return false, "nothing commits, although the receivers run"
			}
			must(t, each(ctx, others, (*lab.Server).StopReceiver))
			running = false
		}
		pos, err := p.Position(ctx)
		must(t, err)
		alone = lastOf(t, ctx, p, pos, beyond)
		for _, s := range others {
			r, err := s.Replica(ctx)
			must(t, err)
			received, err := gtid.Parse(r.Received)
			must(t, err)
			if received.Contains(alone) {
				must(t, each(ctx, others, (*lab.Server).StartReceiver))
				running = true
				return false, fmt.Sprintf("%s received %s", s.Name, alone)
			}
		}
		n, err := p.AwaitingAcks(ctx)
		must(t, err)
		return n > 0, fmt.Sprint(n, " wait")
	})
	must(t, p.Freeze())
	must(t, each(ctx, others, (*lab.Server).StartReceiver))
	return alone
}

// keptOut checks that an old primary is read-only, that it is not rejoined, and that its extra
// transaction is listed.
func keptOut(t *testing.T, ctx context.Context, f *fleet.Fleet, old *lab.Server, alone gtid.Set) {
	t.Helper()
	sentence := found(t, ctx, f, "OldPrimaryDiverged", old.Addr).Message
	_, rest, _ := strings.Cut(sentence, "does not have: ")
	text, _, _ := strings.Cut(rest, ";")
	extra, err := gtid.Parse(text)
	if err != nil || !extra.Contains(alone) {
		t.Errorf("%s is not listed (%v): %s", alone, err, sentence)
	}
	eventually(t, ctx, old.Name+" is closed", func() (bool, string) {
		closed, err := old.Closed(ctx)
		return closed, fmt.Sprint(err)
	})
	// No step is left for it, and the earlier steps did not make it a replica.
	c := snapshot(t, ctx, f)
	for _, step := range repair.Repairs(assess.Of(&c)) {
		if step.Kind != model.SetReadOnly && step.Kind != model.SaveErrant { // the snapshot may be older than that
			t.Errorf("it is not left alone: %s, for %s", step, step.Reason)
		}
	}
	replica, err := old.Replica(ctx)
	must(t, err)
	if replica != nil {
		t.Errorf("%s was made a replica of port %d", old.Name, replica.SourcePort)
	}
}

// lastOf is the last transaction that a server wrote, of its position ("0-1-23", or
// "uuid:1-23,other-uuid:1-5"), or one beyond it.
func lastOf(t *testing.T, ctx context.Context, s *lab.Server, position string, beyond int) gtid.Set {
	t.Helper()
	if s.Flavor() == lab.MariaDB {
		last := strings.LastIndex(position, "-") + 1
		return gtid.MustParse(fmt.Sprintf("%s(%s)", position[:last], position[last:]))
	}
	row, err := s.Row(ctx, "SELECT @@server_uuid AS own")
	must(t, err)
	for entry := range strings.SplitSeq(position, ",") {
		if entry = strings.TrimSpace(entry); strings.HasPrefix(entry, row["own"]) {
			last, err := strconv.Atoi(entry[strings.LastIndexAny(entry, ":-")+1:])
			must(t, err)
			return gtid.MustParse(fmt.Sprintf("%s:%d", row["own"], last+beyond))
		}
	}
	t.Fatalf("%s wrote none of %s", s.Name, position)
	return gtid.Set{}
}

// each does something to several servers.
func each(ctx context.Context, servers []*lab.Server, do func(*lab.Server, context.Context) error) error {
	for _, s := range servers {
		if err := do(s, ctx); err != nil {
			return err
		}
	}
	return nil
}
