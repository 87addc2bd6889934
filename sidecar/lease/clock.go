package lease

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/internal/host"
)

// Instant is one reading of the clocks of a host.
type Instant struct {
	// Boot is the time since the host started, including the time in suspend. The holder and the
	// grantor use it to measure leases.
	Boot time.Duration
	// Mono is the same without the time in suspend. Go's timers use it, so they are late after a
	// suspend.
	Mono time.Duration
	// Wall is the system time, which administrators and time servers can change.
	Wall time.Time
}

// Clock reads the clocks. It must be safe for concurrent use.
type Clock func() Instant

// SystemClock reads the clocks of the kernel. Go's monotonic clock stops while the host is
// suspended, so it cannot measure leases.
func SystemClock() Instant { return readTogether(host.Clocks, time.Now) }

// readTogether repeats a reading that was interrupted. Otherwise a process that gets no CPU time
// between two clocks would take the difference for a jump.
func readTogether(clocks func() (mono, boot time.Duration), wall func() time.Time) Instant {
	for {
		mono, boot := clocks()
		now := Instant{Mono: mono, Boot: boot, Wall: wall().Round(0)}
		if monoAfter, bootAfter := clocks(); max(monoAfter-mono, bootAfter-boot) < jumpBound/10 {
			return now
		}
	}
}

// GoClock returns a Clock that uses Go's time. In synctest, this time is virtual. It does not
// detect a suspend.
func GoClock() Clock {
	start := time.Now()
	return func() Instant {
		now := time.Now()
		ran := now.Sub(start)
		return Instant{Boot: ran, Mono: ran, Wall: now.Round(0)}
	}
}

// jumpBound is how much the difference between two clocks can change between two readings. A larger
// change is a jump. Time servers correct small errors by less than a thousandth of the time.
const jumpBound = 500 * time.Millisecond

// HasJumpedSince reports whether a clock was set, or the host was suspended, after an earlier
// reading.
func (now Instant) HasJumpedSince(before Instant) bool { return jumped(before, now) != "" }

// jumped describes what happened to the clocks between two readings, "" if nothing did. After a
// suspend, or after a restore from an image, the host does not know the latest decisions. Only the
// system time may reveal a restore.
func jumped(before, now Instant) string {
	ran := now.Boot - before.Boot
	if slept := ran - (now.Mono - before.Mono); slept.Abs() > jumpBound {
		return fmt.Sprintf("the host was suspended for %s", slept.Round(time.Millisecond))
	}
	switch set := now.Wall.Sub(before.Wall) - ran; {
	case set > jumpBound:
		return fmt.Sprintf("the system clock jumped forward by %s", set.Round(time.Millisecond))
	case set < -jumpBound:
		return fmt.Sprintf("the system clock jumped back by %s", (-set).Round(time.Millisecond))
	}
	return ""
}
