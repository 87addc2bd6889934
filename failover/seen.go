package failover

import "time"

// FirstSeen contains the times when this leader first saw the committed state, on its own clock.
// The times in the ledger are from the clock of an earlier leader, which may be different. Zero:
// unknown.
type FirstSeen struct {
	Intent time.Time `json:"intent,omitzero"` // the open intent
	Route  time.Time `json:"route,omitzero"`  // the route at its epoch
	// Ended is when this node saw the end of the last recovery. Zero: it was not running or not up to
	// date then.
	Ended time.Time `json:"ended,omitzero"`
}

// ClockTolerance is how far the clocks of two sidecars may differ.
const ClockTolerance = time.Minute
