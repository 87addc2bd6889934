package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/reason"
)

// Answer is yes, no or unknown.
type Answer int8

// The answers.
const (
	Unknown Answer = iota
	Yes
	No
)

func answer(isYes bool) Answer {
	if isYes {
		return Yes
	}
	return No
}

// Verdict is an answer with its reason. Decisions depend on Answer and Reason, never on Message.
type Verdict struct {
	Answer  Answer
	Reason  Reason // empty if the answer needs none
	Message string // a part of a sentence for operators; it may be empty
}

var yes = Verdict{Answer: Yes}

// Why returns the message if the verdict has one of the reasons; otherwise nil.
func (v Verdict) Why(reasons ...Reason) *reason.Reason {
	return reason.If(slices.Contains(reasons, v.Reason), "%s", v.Message)
}

// WhyNot returns the message, or nil if the answer is yes.
func (v Verdict) WhyNot() *reason.Reason { return reason.If(v.Answer != Yes, "%s", v.Message) }

// Reason describes why a verdict has its answer.
type Reason string

// The reasons.
const (
	Unreadable Reason = "unreadable" // there is no current reading

	Cloning    Reason = "cloning"    // a clone has not finished
	Unproved   Reason = "unproved"   // a revert has changed rows, and was not proved
	Forgotten  Reason = "forgotten"  // applied transactions are missing in the GTID set
	SameID     Reason = "same_id"    // two servers have one server_id
	Incomplete Reason = "incomplete" // rows may differ although the GTIDs match

	OtherProduct   Reason = "other_product"    // one runs MariaDB, and the other MySQL
	Older          Reason = "older"            // the replica runs an older release series
	RefusesRows    Reason = "refuses_rows"     // the replica cannot log the row events of the source
	Purged         Reason = "purged"           // the source cannot send what the replica needs
	MustApplyFirst Reason = "must_apply_first" // only the relay log of the replica has what it needs
	SkipsOwn       Reason = "skips_own"        // the replica would skip transactions that it has lost
	ReusedGTIDs    Reason = "reused_gtids"     // it has written other transactions with lost GTIDs

	NotReceiving Reason = "not_receiving" // the receiver runs, but nothing arrives
	Inactive     Reason = "inactive"      // the receiver does not use the current semi-sync setting
	Delayed      Reason = "delayed"       // others could not get its transactions before the delay is over

	Blocked   Reason = "blocked"    // commits wait, and too few replicas are connected
	WillBlock Reason = "will_block" // the next commit will wait for a missing replica
	Stalled   Reason = "stalled"    // commits wait although enough replicas are connected

	Stale     Reason = "stale"     // the data are too old, or are no longer updated
	Withdrawn Reason = "withdrawn" // it gets no new reads, but running ones can end
)
