package monitor

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

// fullDisk rejects documents until it has room.
type fullDisk struct {
	hasRoom atomic.Bool
	saved   atomic.Int32
}

func (d *fullDisk) Load(string, any) error { return nil }

func (d *fullDisk) Save(string, any) error {
	if !d.hasRoom.Load() {
		return errors.New("no space left on device")
	}
	d.saved.Add(1)
	return nil
}

// The first reading of a new primary is saved as soon as the disk accepts it.
func TestAReadingThatWasNotSavedIsSavedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, raft := newTestMonitor(t)
		disk := &fullDisk{}
		o.disk, o.log = disk, slog.New(slog.DiscardHandler)
		raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A}}})
		raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A}})
		view := topology.View{Server: fake.A, Reach: topology.Answered, State: &topology.State{}, StateAt: time.Now()}
		o.watchers = map[topology.Addr]*watchedServer{fake.A: {watcher: &watcher{view: view}}}
		go o.KeepReadings(t.Context())
		fake.AdvanceTime(2500 * time.Millisecond)
		disk.hasRoom.Store(true)
		fake.AdvanceTime(1500 * time.Millisecond)
		if n := disk.saved.Load(); n != 1 {
			t.Errorf("saved %d times within 1.5 s", n)
		}
	})
}
