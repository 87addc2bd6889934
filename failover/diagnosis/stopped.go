package diagnosis

import (
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
)

// StoppedSince returns since when an answer is true; zero if that is not known.
func StoppedSince(f *facts.Facts, p failover.Possible) time.Time {
	s := f.Case.ObservedWriter.Writes.Next(p, f.Snapshot.TakenAt)
	switch in := f.Case.Intent; {
	case p == failover.WritesUnknown:
		return s.Unknown
	case p == failover.WritesPartly:
		return s.Some
	case !s.All.IsZero():
		return s.All
	case in != nil && !f.Routed(): // an earlier leader began the recovery
		if held, _ := WriteInterruption(f.Case); in.LastWritable.IsZero() {
			return held
		}
		return facts.LocalTime(f, in.LastWritable)
	case f.Dead(f.PrimaryAddr) && f.Primary.State.Writable():
		return f.Primary.ReadAt
	}
	return time.Time{}
}
