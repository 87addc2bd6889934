package fleet_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// leads waits until another sidecar than the given one leads.
func leads(t *testing.T, ctx context.Context, f *fleet.Fleet, not *lab.Process) (leader *lab.Process) {
	t.Helper()
	eventually(t, ctx, "another leader than "+not.Name, func() (bool, string) {
		s, err := f.Status(ctx)
		if err != nil || s.Node != s.Leader || s.Leader == not.Name {
			return false, "the leader is " + s.Leader
		}
		i := slices.IndexFunc(f.Sidecars, func(p *lab.Process) bool { return p.Name == s.Leader })
		leader = f.Sidecars[i]
		return true, ""
	})
	return leader
}

// leadershipMoves: on an operator's request, and automatically if the leader's disk hangs.
// Clients notice neither.
func leadershipMoves(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	began := time.Now()
	first, err := f.Leader(ctx)
	must(t, err)
	remora(t, ctx, f, "", "fleet", "transfer-leader", first.Name).want(t, 0, first.Name+" is already the leader")
	remora(t, ctx, f, "", "fleet", "transfer-leader", "node9").want(t, 1, "voters (node1, node2, node3)")
	remora(t, ctx, f, "", "fleet", "transfer-leader").want(t, 0, " is now the leader (previously "+first.Name)
	second := leads(t, ctx, f, first)
	must(t, f.Converged(ctx)) // a new leader reads the ledger before it answers
	remora(t, ctx, f, "", "fleet", "transfer-leader", first.Name).
		want(t, 0, first.Name+" is now the leader (previously "+second.Name)
	if now := leads(t, ctx, f, second); now != first {
		t.Errorf("%s leads, want %s", now.Name, first.Name)
	}
	must(t, f.Converged(ctx))

	// Opening a pipe that nobody reads hangs as a disk does.
	file := filepath.Join(f.DataDir(slices.Index(f.Sidecars, first)), "disk-test")
	pipe := file + ".pipe"
	must(t, syscall.Mkfifo(pipe, 0o600))
	must(t, os.Rename(pipe, file))
	second = leads(t, ctx, f, first)
	hung := found(t, ctx, f, "SidecarDiskHung", "")
	if !strings.Contains(hung.Message, first.Name) {
		t.Errorf("the finding does not name %s: %s", first.Name, hung.Message)
	}
	remora(t, ctx, f, "", "fleet", "transfer-leader", first.Name).want(t, 3, "is not suitable: its disk")
	must(t, f.Converged(ctx))

	// The pipe is read, and gone: the disk answers.
	reader, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	must(t, err)
	must(t, os.Remove(file))
	eventually(t, ctx, "the disk to be well", func() (bool, string) {
		s, err := f.Status(ctx)
		if err != nil {
			return false, err.Error()
		}
		i := slices.IndexFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == first.Name })
		return len(s.Nodes[i].Problems) == 0, strings.Join(s.Nodes[i].Problems, "; ")
	})
	must(t, reader.Close())
	if now, err := f.Leader(ctx); err != nil || now != second {
		t.Errorf("the leadership has moved on from %s: %v, %v", second.Name, now, err)
	}
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	for _, e := range load.Window(began, time.Now()).Failures {
		t.Errorf("a client saw the leadership move: %s", e)
	}
}
