package topology

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// History compares each reading of a server with the earlier ones, to find lost transactions. For
// example, MariaDB discards the relay log when it restarts, and so does MySQL with
// relay_log_recovery. A server does not report such a loss. The zero value is ready for use. A
// sidecar needs one History for each server.
type History struct {
	last  *State
	at    time.Time // of last
	began time.Time // the first reading after the last start of the server
	// changes are the last sets of received transactions before the current one, the oldest first.
	changes []gtid.Set
	// lostBeforeReset is Lost without what has disappeared since the binary logs were reset.
	lostBeforeReset gtid.Set
	// lostInRestore is what a MySQL server has lost with its server_uuid. unusedAt is its last reading
	// that was neither writable nor receiving.
	lostInRestore gtid.Set
	unusedAt      time.Time
	// resumed is when a server with a LostTail first executed transactions again; zero if it has not.
	resumed time.Time
	// hostSeen is the time until which the host has run without a break since the last reading.
	hostSeen time.Time
	// hasAnswered and wasRefused are about the probes of this process.
	hasAnswered, wasRefused bool
	refusedSince            time.Time
	// lastReach is the result of the last probe. losses are the last two times at which a timeout has
	// followed an answer, the newer one first.
	lastReach Reach
	losses    [2]time.Time
}

// IntermittentWithin is the time in which two separate timeouts make a server intermittent.
const IntermittentWithin = 20 * time.Second

// shortestBoot is less than any host needs to restart.
const shortestBoot = 5 * time.Second

// NoteReach notes the result of a probe, and adds what the earlier ones have shown. A host that
// refuses every connection between two runs of a server has kept running, so its cache still has
// what the server wrote without syncing.
// A connection that is accepted and then closed proves nothing, because a forwarder does that too.
func (h *History) NoteReach(v *View) {
	h.hasAnswered = h.hasAnswered || v.Reach == Answered
	h.wasRefused = v.Reach == Refused || (h.wasRefused && v.Reach != Answered)
	if v.Reach != Refused {
		h.refusedSince = time.Time{}
	} else if h.refusedSince.IsZero() {
		h.refusedSince = v.At
	}
	v.WasRefused, v.RefusedSince, v.HasNeverAnswered = h.wasRefused, h.refusedSince, !h.hasAnswered
	if v.Reach == TimedOut && h.lastReach == Answered {
		h.losses = [2]time.Time{v.At, h.losses[0]}
	}
	h.lastReach, v.IsIntermittent = v.Reach, v.At.Sub(h.losses[1]) < IntermittentWithin
	switch {
	case v.Reach == TimedOut:
		h.hostSeen = time.Time{}
	case v.IsPortClosed && v.At.Sub(h.hostSeen) < shortestBoot:
		h.hostSeen = v.At
	}
}

// keptCommitsOf computes [State.KeptCommitsOf].
func (h *History) keptCommitsOf(restarted bool, at time.Time) string {
	if !restarted {
		return h.last.KeptCommitsOf
	}
	hasHostSurvived := h.hostSeen.After(h.at) && at.Sub(h.hostSeen) < shortestBoot
	if !hasHostSurvived || h.last.BuffersCommits {
		return ""
	}
	return h.last.BootID()
}

// lostTailKeptFor is how long LostTail is still reported after the position of the server has
// changed. The leader needs this time to record the fact in the ledger.
const lostTailKeptFor = time.Minute

// settledAfter is the number of changes of the received transactions after which a transaction is
// no longer in Recent. MariaDB can write a second group of transactions to the binary log while the
// first one waits for its acknowledgement, but no third one. One more is necessary, because a
// reading can contain an incomplete group.
const settledAfter = 3

// Note returns the reading with Lost, Recent, RestartGap and ObservedUptime, which it finds by
// comparison with the earlier readings. If st is nil or was already noted, it returns the last
// result.
func (h *History) Note(st *State, at time.Time) *State {
	switch {
	case st == nil:
		return h.last
	case h.last != nil && at.Equal(h.at):
		return h.last
	case h.last == nil || (!h.last.SameServer(st) && !st.isCopyOf(h.last)):
		*h = History{last: st, at: at, began: at, hostSeen: at}
		return st
	}
	restarted := st.RestartedSince(h.last.BootID())
	if st.Boot == "" || restarted {
		h.began = at
	}
	before, now := h.last.Received(), st.Received()
	complete := *st
	complete.ObservedUptime = Duration(at.Sub(h.began))
	if h.last.IsReplica() == st.IsReplica() { // a promotion discards the rest of the relay log on purpose
		complete.Lost = h.settleRestore(st, st.Lost.Union(h.lost(st)), at)
	}
	if !complete.Lost.Empty() && h.last.Lost.Contains(complete.Lost) {
		complete.LostFor = h.last.LostFor + Duration(at.Sub(h.at))
	}
	complete.LostInRestart = !complete.Lost.Empty() && (restarted || h.last.LostInRestart)
	if !st.LogEmpty || restarted {
		h.lostBeforeReset = complete.Lost
	}
	switch {
	case !before.Equal(now):
		h.changes = append(h.changes[max(0, len(h.changes)+1-settledAfter):], before)
	case st.SemiSync.Waiting == 0:
		h.changes = nil
	}
	complete.UnchangedFor = h.unchangedFor(st, at)
	if len(h.changes) > 0 {
		complete.Recent = now.SubtractCertain(h.changes[0])
	}
	complete.RestartGap, complete.FormerBootID = h.restartGap(restarted, at)
	complete.KeptCommitsOf = h.keptCommitsOf(restarted, at)
	complete.LogTruncated, complete.LostTail = h.isTruncated(st), h.noteLostTail(st, at)
	complete.Applier = measureApplier(h.last, st, at.Sub(h.at))
	complete.noteGuarded(h.last, at.Sub(h.at))
	complete.noteReleased(h.last)
	h.last, h.at, h.hostSeen = &complete, at, at
	return h.last
}

// restartGap computes [State.RestartGap] and [State.FormerBootID].
func (h *History) restartGap(restarted bool, at time.Time) (Duration, string) {
	switch since := Duration(at.Sub(h.at)); {
	case restarted && !h.last.receives():
		return since, h.last.BootID()
	case !restarted && h.last.RestartGap > 0:
		return h.last.RestartGap + since, h.last.FormerBootID
	}
	return 0, ""
}

// unchangedFor computes [State.UnchangedFor].
func (h *History) unchangedFor(s *State, at time.Time) Duration {
	if !s.IsReplica() || !h.last.Received().Equal(s.Received()) {
		return 0
	}
	return h.last.UnchangedFor + Duration(at.Sub(h.at))
}

// noteLostTail computes [State.LostTail].
func (h *History) noteLostTail(s *State, at time.Time) gtid.Set {
	before, restarted := h.last, s.RestartedSince(h.last.BootID())
	if restarted && !before.Executed.Contains(s.Executed) { // it has been cloned or rejoined meanwhile
		return gtid.Set{}
	}
	wasUnsyncedPrimary := before.MayLoseCommits && before.Writable() && !before.IsReplica()
	if restarted && s.Flavor == "mariadb" && wasUnsyncedPrimary {
		h.resumed = time.Time{}
		if before.SemiSync.SourceEnabled { // crash recovery may roll back unacknowledged commits on purpose
			return before.ReceivedEarlier().Subtract(s.Executed)
		}
		return before.Executed.Subtract(s.Executed)
	}
	if before.LostTail.Empty() {
		return before.LostTail
	}
	switch {
	case h.resumed.IsZero() && !s.Executed.Equal(before.Executed):
		h.resumed = at
	case !h.resumed.IsZero() && at.Sub(h.resumed) > lostTailKeptFor:
		return gtid.Set{}
	}
	return before.LostTail
}

// isTruncated computes [State.LogTruncated].
func (h *History) isTruncated(s *State) bool {
	return !s.Unlogged.Empty() &&
		(h.last.LogTruncated || (s.RestartedSince(h.last.BootID()) && h.last.Executed.Contains(s.Unlogged)))
}

// lost returns the transactions that the last reading had, or had lost, and a new one lacks.
func (h *History) lost(s *State) (lost gtid.Set) {
	before := h.last
	if had, now := before.position(before.Received().Union(before.Lost)), s.Received(); !now.Contains(had) {
		lost = had.SubtractCertain(now)
	}
	switch {
	case s.IsReplica() || s.Upstream != nil || s.Writable() || s.RestartedSince(before.BootID()):
		return lost
	case s.isRestoredSince(before):
		return lost
	case s.LogEmpty, before.LogEmpty && s.Flavor == string(gtid.MariaDB):
		// A reset removes all GTIDs until the position is set again, but no rows. On MariaDB, the log no
		// longer looks empty when it has that position.
		return lost.Union(before.Lost.Intersect(h.lostBeforeReset))
	}
	// Without a source it cannot get them back. If it has their GTIDs again, a privileged session has
	// written other transactions.
	return lost.Union(before.Lost)
}

// settleRestore removes the loss of a restore when the leader has had time to record it. A server
// with a new server_uuid never uses those GTIDs again, so it would lack them for ever.
func (h *History) settleRestore(s *State, lost gtid.Set, at time.Time) gtid.Set {
	switch {
	case !h.last.SameServer(s):
		h.lostInRestore, h.unusedAt = lost, at
	case !s.Writable() && !s.receives():
		h.unusedAt = at
	case !h.lostInRestore.Empty() && at.Sub(h.unusedAt) > lostTailKeptFor:
		lost, h.lostInRestore = lost.Subtract(h.lostInRestore), gtid.Set{}
	}
	return lost
}

// isRestoredSince reports whether a MariaDB server has started from a backup, which has no binary
// log, and has written nothing itself. GTIDs that it gains are the history of that backup.
func (s *State) isRestoredSince(before *State) bool {
	hasStartedWithoutLog := s.Flavor == string(gtid.MariaDB) && before.LostInRestart && before.LogEmpty
	return hasStartedWithoutLog && !s.Executed.Heads().HasServer(s.ServerID)
}

// noteGuarded sets Unguarded and GuardedFor from the reading before, which is `age` older. Only
// MariaDB needs them, because it counts a transaction as executed before the acknowledgement.
func (s *State) noteGuarded(before *State, age time.Duration) {
	const longestGap = 5 * time.Second // semi-sync may have been off in a longer one
	waitsInBoth := s.SemiSync.WaitsWithoutLimit() && before.SemiSync.WaitsWithoutLimit()
	mayHaveChanged := s.RestartedSince(before.BootID()) || s.SemiSync.Clients != before.SemiSync.Clients || age > longestGap
	if s.Flavor != "mariadb" || !waitsInBoth || mayHaveChanged {
		return
	}
	s.Unguarded, s.GuardedFor = before.Unguarded, before.GuardedFor+Duration(age)
	if before.GuardedFor == 0 {
		s.Unguarded = before.Received()
	}
}

// noteReleased sets Released from the reading before.
func (s *State) noteReleased(before *State) {
	now, then := &s.Waits, before.Waits
	now.IsQuiet = now.Acks == then.Acks
	// A wait ends a moment after its acknowledgement, so a reading can come between the two.
	hasEndedAlone := now.Ended != then.Ended && now.IsQuiet && then.IsQuiet
	committedAtOnce := before.Writable() && !before.SemiSync.WaitsWithoutLimit()
	switch {
	case !s.SemiSync.WaitsWithoutLimit() || s.RestartedSince(before.BootID()): // the reading itself shows that
	case now.Fallbacks != then.Fallbacks, hasEndedAlone, committedAtOnce:
		s.Released = s.Received()
	default:
		s.Released = before.Released.Intersect(s.Received())
	}
}

// receives reports whether the replica was connected to a source.
func (s *State) receives() bool {
	return slices.ContainsFunc(s.Sources, func(src Source) bool { return src.IO == ThreadYes })
}

// withLost adds the lost transactions that another sidecar has found. A sidecar that has just
// started has no earlier reading, and so finds none.
func (s *State) withLost(o *State) *State {
	if o == nil || s == o || o.Lost.Empty() {
		return s
	}
	if !s.SameServer(o) || s.IsReplica() != o.IsReplica() {
		return s
	}
	known := s.Lost.Union(o.Lost.SubtractCertain(s.Received()))
	hasNoSource := !s.IsReplica() && s.Upstream == nil
	stayedReadOnly := !s.Writable() && !o.Writable()
	if s.sameBoot(o) && hasNoSource && stayedReadOnly {
		known = known.Union(o.Lost.Intersect(o.Executed)) // GTIDs that were used again, see [History.lost]
	}
	if known.Equal(s.Lost) {
		return s
	}
	complete := *s
	complete.LostFor = o.LostFor
	if !s.Lost.Empty() {
		complete.LostFor = min(s.LostFor, o.LostFor)
	}
	complete.Lost, complete.LostInRestart = known, s.LostInRestart || o.LostInRestart || s.RestartedSince(o.BootID())
	return &complete
}

// withBootHistory adds what another sidecar knows about the server since its start, from a
// reading that is `age` older. Otherwise a decision would depend on which sidecar read the server
// last.
func (s *State) withBootHistory(o *State, age time.Duration) *State {
	if o == nil || s.Boot == "" || !s.SameServer(o) || !s.sameBoot(o) {
		return s
	}
	uptime := max(s.ObservedUptime, o.ObservedUptime+Duration(age))
	isTruncated := s.LogTruncated || (o.LogTruncated && !s.Unlogged.Empty())
	tail := s.LostTail
	if !o.LostTail.Empty() && age < lostTailKeptFor {
		tail = tail.Union(o.LostTail)
	}
	filters := cmp.Or(s.BinlogFilters, o.BinlogFilters) // only a restart changes them, but their query can fail
	gap := s.LogGap.Union(o.LogGap.Intersect(s.Executed))
	knowsSameDamage := isTruncated == s.LogTruncated && tail.Equal(s.LostTail) && gap.Equal(s.LogGap)
	kept, released := cmp.Or(s.KeptCommitsOf, o.KeptCommitsOf), s.Released.Union(o.Released.Intersect(s.Executed))
	knowsSameDamage = knowsSameDamage && released.Equal(s.Released)
	if knowsSameDamage && uptime == s.ObservedUptime && filters == s.BinlogFilters && kept == s.KeptCommitsOf {
		return s
	}
	complete := *s
	complete.ObservedUptime, complete.LogTruncated, complete.KeptCommitsOf = uptime, isTruncated, kept
	complete.BinlogFilters, complete.LostTail, complete.LogGap, complete.Released = filters, tail, gap, released
	return &complete
}

// Last returns the newest reading and its time; nil if there is none.
func (h *History) Last() (*State, time.Time) { return h.last, h.at }

// SameServer reports whether two readings are from the same server. An address can move to another
// server.
func (s *State) SameServer(o *State) bool {
	return s.Flavor == o.Flavor && s.ServerUUID == o.ServerUUID && s.ServerID == o.ServerID
}

// isCopyOf reports whether a MySQL server was restored from a backup. It then has a new
// server_uuid, but takes the place of the earlier server, and lacks its newest transactions.
func (s *State) isCopyOf(before *State) bool {
	return s.Flavor == before.Flavor && s.ServerID == before.ServerID && !s.Executed.Intersect(before.Executed).Empty()
}

// ReceivedEarlier returns the transactions that the server had received some readings ago. Its
// clients may know them to be committed, and its replicas had enough time to receive them.
func (s *State) ReceivedEarlier() gtid.Set { return s.Received().Subtract(s.Recent) }
