package lab_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

func TestAFullDisk(t *testing.T) {
	s, load := serverOnDisk(t)
	ctx := within(t)
	if _, err := os.Stat(s.DataDir() + "/ibdata1"); err == nil {
		t.Error("the disk is seen outside of the lab's processes")
	}
	must(t, s.Disk.Fill())
	awaitNoWrites(t, load)
	must(t, s.Disk.Free())
	must(t, s.Kill()) // by itself it looks for room once a minute
	must(t, s.Start(ctx))
	_, err := load.AwaitWrites(ctx, time.Now())
	must(t, err)
	load.Stop()
	if v := verify(t, load, s); len(v.Lost) != 0 || v.Acked == 0 {
		t.Error(v)
	}
}

// serverOnDisk starts a writable server with its own disk, and a client that writes to it.
func serverOnDisk(t *testing.T, args ...string) (*lab.Server, *lab.Load) {
	t.Helper()
	if err := lab.DisksAvailable(); err != nil {
		t.Skipf("NOT RUN: %v", err)
	}
	ctx, l := within(t), lab.ForTest(t, lab.Options{})
	s, err := l.Server(ctx, lab.ServerOptions{Name: "small", Disk: 256 << 20, Writable: true, ExtraArgs: args})
	must(t, err)
	must(t, s.Exec(ctx, lab.CreateWrites...))
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: []string{s.Addr}, Pace: time.Millisecond})
	must(t, err)
	return s, load
}

func awaitNoWrites(t *testing.T, load *lab.Load) {
	t.Helper()
	must(t, lab.Eventually(within(t), "writes to stop", 20*time.Millisecond, func() (bool, string) {
		idle := load.Snapshot().Idle
		return idle > time.Second, idle.String()
	}))
}

func TestAStalledDiskBlocksWritesUntilItResumes(t *testing.T) {
	s, load := serverOnDisk(t)
	must(t, s.Disk.Stall())
	awaitNoWrites(t, load)
	must(t, s.Disk.Resume())
	_, err := load.AwaitWrites(within(t), time.Now())
	must(t, err)
	must(t, s.Disk.Stall()) // the lab must close nevertheless
}

func TestAPowerFailureLosesOnlyWhatWasNotSynced(t *testing.T) {
	t.Run("synced", func(t *testing.T) {
		if lost := lostInPowerFailure(t); lost > 0 {
			t.Errorf("%d acknowledged writes were lost", lost)
		}
	})
	t.Run("not synced", func(t *testing.T) {
		// InnoDB and the kernel also sync in the background, sometimes just before the power fails.
		const attempts = 6
		for range attempts {
			if lostInPowerFailure(t, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2",
				"--innodb-flush-log-at-timeout=60") > 0 {
				return
			}
		}
		t.Errorf("nothing was lost in %d power failures", attempts)
	})
}

// lostInPowerFailure returns how many acknowledged writes a server with the given options loses.
func lostInPowerFailure(t *testing.T, args ...string) int {
	t.Helper()
	s, load := serverOnDisk(t, args...)
	ctx := within(t)
	must(t, s.Disk.Sync(ctx))
	_, err := load.AwaitWrites(ctx, time.Now())
	must(t, err)
	must(t, s.Disk.FailPower(ctx, s.Process))
	load.Stop()
	must(t, s.Start(ctx))
	return len(verify(t, load, s).Lost)
}

func TestASlowNetworkDelaysEachRoundTrip(t *testing.T) {
	if err := lab.NetworkAvailable(); err != nil {
		t.Skipf("NOT RUN: %v", err)
	}
	const roundTrip = 30 * time.Millisecond
	ctx, l := within(t), lab.ForTest(t, lab.Options{})
	n, err := l.SlowNetwork(ctx, roundTrip, "client", "server")
	must(t, err)
	s, err := l.Server(ctx, lab.ServerOptions{Name: "db", Host: n.Hosts[1]})
	must(t, err)
	db, err := n.Hosts[0].Connect(s.Addr, lab.RootUser)
	must(t, err)
	defer db.Close()
	must(t, db.PingContext(ctx))
	began := time.Now()
	must(t, db.PingContext(ctx))
	if took := time.Since(began); took < roundTrip {
		t.Errorf("a ping took only %s", took)
	}
}

func TestClocksJump(t *testing.T) {
	if err := lab.ClockJumpsAvailable(); err != nil {
		t.Skipf("NOT RUN: %v", err)
	}
	ctx, l := within(t), lab.ForTest(t, lab.Options{})
	shiftable, err := l.Server(ctx, lab.ServerOptions{Name: "shiftable", ShiftableClock: true})
	must(t, err)
	// Process.ShiftClock is for Go programs, but it also moves the time of a server's statements.
	plain, err := l.Server(ctx, lab.ServerOptions{Name: "plain", Flavor: lab.MariaDB})
	must(t, err)
	for s, shift := range map[*lab.Server]func(time.Duration) error{
		shiftable: shiftable.ShiftClock, plain: plain.Process.ShiftClock,
	} {
		for _, offset := range []time.Duration{2 * time.Hour, -2 * time.Hour, 0} {
			must(t, shift(offset))
			must(t, lab.Eventually(ctx, "the clock of "+s.Name, 20*time.Millisecond, func() (bool, string) {
				var seconds int64
				err := s.DB().QueryRowContext(ctx, "SELECT UNIX_TIMESTAMP()").Scan(&seconds)
				have := time.Until(time.Unix(seconds, 0))
				return (have - offset).Abs() < time.Minute, fmt.Sprint(have, err)
			}))
		}
	}
}
