package fleet_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"

	"github.com/remora-ha/remora/api"
)

// TestADeposedLeaderCannotOverwrite freezes the leader before the new route of a failover, and
// resumes it after its successor has published the result. Its pending writes must have no effect.
func TestADeposedLeaderCannotOverwrite(t *testing.T) {
	t.Parallel()
	lab.ConsulForTest(t)
	opts := measured
	opts.HAProxy = true
	ctx, w := startWalk(t, opts)
	f := w.Fleet
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.HAProxyAddrs(), Writers: 3, Pace: 20 * time.Millisecond})
	must(t, err)
	watch := watchKV(t, f)
	if t.Run("between two writes", func(t *testing.T) { deposed(t, ctx, w, watch, false) }) &&
		t.Run("with a write under way", func(t *testing.T) { deposed(t, ctx, w, watch, true) }) {
		nothingLost(t, ctx, f, load)
	}
}

// deposed plays it once; with underway Consul is frozen before the leader, and thawed after it, so
// that the leader wakes up over a write that is half done.
func deposed(t *testing.T, ctx context.Context, w *walker, watch *kvWatch, underway bool) {
	f := w.Fleet
	awaitUptime(t, ctx, f)
	old, err := f.Leader(ctx)
	must(t, err)
	primary, err := f.Primary(ctx)
	must(t, err)
	before := ledState(t, ctx, f)
	resigned := says(t, old, "leadership lost")
	w.leads = old
	w.orders(t, "before commit route")
	if underway {
		must(t, f.Consul.Freeze())
	}
	must(t, primary.Kill())
	if w.over(t, ctx) != old {
		t.Fatalf("%s was not stopped, and has done %q", old.Name, w.steps())
	}
	must(t, f.Consul.Thaw())

	var epoch uint64
	eventually(t, ctx, "the successor to publish", func() (bool, string) {
		d, err := f.Published(ctx)
		if err != nil {
			return false, err.Error()
		}
		epoch = d.Epoch
		return d.Writer != nil && string(d.Writer.Address) != primary.Addr && d.Epoch > before.Epoch, string(d.Mode)
	})
	heir := leads(t, ctx, f, old)
	t.Logf("%s began, %s published epoch %d", old.Name, heir.Name, epoch)
	must(t, old.Thaw())

	client := f.Client(slices.Index(f.Sidecars, old))
	eventually(t, ctx, old.Name+" to know that it is not the leader", func() (bool, string) {
		s, err := api.GetStatus.Send(ctx, client)
		if err != nil {
			return false, err.Error()
		}
		stepped, _ := resigned()
		return stepped && s.Leader != "" && s.Leader != old.Name, "the leader is " + s.Leader
	})
	_, err = f.ReturnServer(ctx, primary)
	must(t, err)
	inLine(t, ctx, f, epoch)
	watch.neverBack(t)
	if late := grep(t, old, "has a newer epoch"); len(late) > 0 {
		t.Logf("it was refused: %s", late[len(late)-1])
	}
}

// inLine waits until Consul has the current committed route, which must not be older than the given
// one.
func inLine(t *testing.T, ctx context.Context, f *fleet.Fleet, atLeast uint64) {
	t.Helper()
	eventually(t, ctx, "Consul to hold the route", func() (bool, string) {
		c, err := state(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		d, err := f.Published(ctx)
		if err != nil {
			return false, err.Error()
		}
		if d.Epoch < atLeast {
			t.Fatalf("Consul holds epoch %d after %d", d.Epoch, atLeast)
		}
		return d.Epoch == c.Epoch && d.Writer != nil && d.Writer.Address == c.Primary, c.Message
	})
}

// says gives a condition: that a process has logged some words since now.
func says(t *testing.T, p *lab.Process, words string) func() (bool, string) {
	t.Helper()
	before := len(grep(t, p, words))
	return func() (bool, string) { return len(grep(t, p, words)) > before, "it does not say " + words }
}

// grep lists the lines of a process's log that have some words.
func grep(t *testing.T, p *lab.Process, words string) []string {
	t.Helper()
	raw, err := os.ReadFile(p.LogFile())
	must(t, err)
	var lines []string
	for line := range strings.Lines(string(raw)) {
		if strings.Contains(line, words) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}
