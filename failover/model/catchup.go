package model

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Estimate is how long a failover would stop writes.
type Estimate struct {
	// IsKnown is false if Remora cannot estimate the time. The durations are then omitted.
	IsKnown bool `json:"is_known"`
	// Least is the lower end of the range.
	Least topology.Duration `json:"least,omitempty"`
	// Expected is the most likely time after a crash of the primary's process.
	Expected topology.Duration `json:"expected,omitempty"`
	// Most is the upper end of the range. It includes the detection of a host that stops answering.
	Most topology.Duration `json:"most,omitempty"`
	// Message is the estimate in words, with its main reason.
	Message string `json:"message"`
}

// UnknownEstimate returns the estimate that only has a reason.
func UnknownEstimate(why string) Estimate {
	return Estimate{Message: "a failover would stop writes for an unknown time: " + why}
}

// NewEstimate returns an estimate with its words. `why` may be empty.
func NewEstimate(least, expected, most time.Duration, why string) Estimate {
	rounded := func(d time.Duration) string { return phrase.Duration(d.Round(100 * time.Millisecond)) }
	return Estimate{IsKnown: true, Least: topology.Duration(least), Expected: topology.Duration(expected),
		Most: topology.Duration(most), Message: fmt.Sprintf("a failover would stop writes for about %s (%s to %s)%s",
			rounded(expected), rounded(least), rounded(most), phrase.Colon(why))}
}

// Relaxed records that Remora may have turned off the syncing of a replica's commits, so that it
// applies faster. The zero value means that it has not.
type Relaxed struct {
	// BootID is the boot ID of the server at that time.
	BootID string `json:"boot_id,omitempty"`
	// SyncBinlog is the earlier value of sync_binlog. It is 0 if Remora does not change it.
	SyncBinlog int `json:"sync_binlog,omitempty"`
	// FlushLog is the same for innodb_flush_log_at_trx_commit.
	FlushLog int `json:"flush_log,omitempty"`
}

// IsSet reports whether the server may not sync its commits because of Remora.
func (r Relaxed) IsSet() bool { return r != Relaxed{} }

// Preparation is a wait of a switchover for its lagging target. Clients still write meanwhile.
type Preparation struct {
	// Target is the replica that catches up.
	Target topology.Addr `json:"target"`
	// Since is when the wait began.
	Since time.Time `json:"since"`
	// Request is the ID of the request that waits.
	Request string `json:"request"`
	// CheckedAt is when the progress was last found sufficient.
	CheckedAt time.Time `json:"checked_at"`
	// Backlog is the number of transactions that the target had to apply at that time.
	Backlog uint64 `json:"backlog"`
	// Message describes the progress.
	Message string `json:"message"`
	// IsThrottled is true if the proxies slow down writes for the target.
	IsThrottled bool `json:"is_throttled,omitempty"`
	// ApplyRate is the last measured number of transactions that the target applies in a second.
	ApplyRate float64 `json:"apply_rate,omitempty"`
	// ThrottleCost describes how long throttling would take, and what clients would notice.
	ThrottleCost string `json:"throttle_cost,omitempty"`
}

// DescribeWrites completes the sentence "Writes …".
func (p *Preparation) DescribeWrites() string {
	if p.IsThrottled {
		return "are slowed down"
	}
	return "continue"
}

const (
	// MaxHold is the longest time for which a proxy holds writes to slow them down. ProxySQL lets a
	// statement wait for 10 s by default.
	MaxHold = 2 * time.Second
	// HoldOpening is the time between two holds, in which the waiting statements start.
	HoldOpening = 100 * time.Millisecond
)
