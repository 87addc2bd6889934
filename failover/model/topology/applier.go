package topology

import (
	"cmp"
	"time"
)

// Applier describes the speed of a replica that is behind. It is the zero value for a replica that
// applies each transaction before the next reading: that shows only how much the clients write.
type Applier struct {
	// BehindFor is how long the applier has had work without a break.
	BehindFor Duration `json:"behind_for,omitempty"`
	// StalledFor is how long it has completed no transaction.
	StalledFor Duration `json:"stalled_for,omitempty"`
	// ApplyRate is the number of transactions that it applies in a second. It is 0 without GTID.
	ApplyRate float64 `json:"apply_rate,omitempty"`
	// ReceiveRate is the number of transactions that arrive in a second.
	ReceiveRate float64 `json:"receive_rate,omitempty"`
	// ByteRate is how many bytes of the source's binary log it applies in a second.
	ByteRate float64 `json:"byte_rate,omitempty"`
}

// rateWindow is the time over which the rates of an [Applier] are averaged.
const rateWindow = 3 * time.Second

// measureApplier returns the speed of a replica from two readings that are `elapsed` apart.
func measureApplier(before, now *State, elapsed time.Duration) Applier {
	if elapsed <= 0 || !wasApplying(before, now) {
		return Applier{}
	}
	x := before.Applier
	x.BehindFor += Duration(elapsed)
	weight := min(1, elapsed.Seconds()/min(x.BehindFor.D(), rateWindow).Seconds())
	average := func(rate *float64, count uint64) { *rate += weight * (float64(count)/elapsed.Seconds() - *rate) }

	applied := now.MissingFrom(now.Executed, before.Executed).Count()
	average(&x.ApplyRate, applied)
	average(&x.ReceiveRate, now.MissingFrom(now.Received(), before.Received()).Count())
	from, to := before.mainChannel().AppliedOffset, now.mainChannel().AppliedOffset
	if to >= from { // otherwise it has begun the next file
		average(&x.ByteRate, to-from)
	}
	x.StalledFor += Duration(elapsed)
	if applied > 0 || to != from {
		x.StalledFor = 0
	}
	return x
}

// mainChannel is the default channel, or on a top server that from the upstream.
func (st *State) mainChannel() *Source { return cmp.Or(st.Source(), st.Upstream) }

// wasApplying reports whether the applier had work during the whole time between two readings.
func wasApplying(before, now *State) bool {
	old, src := before.mainChannel(), now.mainChannel()
	if old == nil || src == nil || now.RestartedSince(before.BootID()) {
		return false
	}
	if old.SQL != ThreadYes || src.SQL != ThreadYes {
		return false
	}
	if src.GTID {
		return !now.HasApplied(old.Received) && !now.HasApplied(src.Received)
	}
	return src.UnappliedBytes > 0 && src.AppliedOffset < old.AppliedOffset+old.UnappliedBytes
}
