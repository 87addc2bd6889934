package peer

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unique"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Report is what a sidecar reports to the leader several times a second, and immediately after a
// change.
type Report struct {
	Node string `json:"node"`
	// ID, Raft and API are those of [ledger.Node].
	ID   string `json:"id,omitempty"`
	Raft string `json:"raft,omitempty"`
	API  string `json:"api,omitempty"`
	// Pod is that of [ledger.Node].
	Pod topology.Pod `json:"pod,omitempty"`
	// SpecsVersion is the version of the clusters' configuration that the sidecar has stored.
	SpecsVersion uint64 `json:"specs_version,omitempty"`
	// IsStopping is true if the sidecar drains its proxy in order to leave the fleet.
	IsStopping bool `json:"is_stopping,omitempty"`
	// IsDrained is true if the sidecar has fenced its proxy, and cannot open it without a leader.
	IsDrained bool `json:"is_drained,omitempty"`
	// PasswordDigest identifies all replication accounts of the sidecar.
	PasswordDigest string `json:"password_digest,omitempty"`
	// Undefined counts the commands and accounts that the fleet uses and the sidecar's file lacks.
	Undefined int `json:"undefined,omitempty"`
	// Version is the version of the sidecar.
	Version string `json:"version,omitempty"`
	// Seq increases with every report of a process. A reply to an older report never changes
	// the lease of a newer one.
	Seq uint64 `json:"seq"`
	// Started is the start time of the process. With it, the leader distinguishes a restarted sidecar
	// from a delayed report.
	Started time.Time `json:"started"`
	// Clock is the time of day of the sidecar, with which the leader detects that its own clock is
	// wrong.
	Clock time.Time `json:"clock,omitzero"`
	// Since is the newest report that the leader has confirmed completely. Views, Unchanged,
	// Proxies and Acknowledged contain only changes since that one. 0: this one contains everything.
	Since uint64     `json:"since,omitempty"`
	Views []AgedView `json:"views,omitempty"`
	// Unchanged are the servers whose view has no important change, so that the leader can continue
	// to use the one that it has. Changes of GTID sets and small changes of the lag are not
	// important.
	Unchanged UnchangedViews `json:"unchanged,omitempty"`
	// Proxies is the state of the sidecar's ProxySQL by cluster; nil for a witness.
	Proxies map[string]topology.Proxy `json:"proxies,omitempty"`
	// Acknowledged is the newest epoch of each cluster that the sidecar ever acknowledged, according
	// to its disk.
	Acknowledged map[string]uint64 `json:"acknowledged,omitempty"`
	// Index is the applied ledger index of the sidecar.
	Index uint64 `json:"index,omitempty"`
	// LedgerVersion is the newest version of the ledger that the sidecar can read.
	LedgerVersion int `json:"ledger_version"`
	// Proxy is true if the sidecar manages a ProxySQL.
	Proxy bool `json:"proxy,omitempty"`
	// TTL and FenceTime are the settings of the sidecar. Holds are the clusters, sorted, that it
	// only observes.
	TTL       topology.Duration `json:"ttl,omitempty"`
	FenceTime topology.Duration `json:"fence_time,omitempty"`
	Holds     []string          `json:"holds,omitempty"`
	// WithoutLeader is for how long no leader has granted the sidecar a lease, at least.
	WithoutLeader topology.Duration `json:"without_leader,omitempty"`
	// ProbeGroup means that the sidecar monitors a part of the servers, together with those that send
	// the same value. Empty: it monitors all.
	ProbeGroup string `json:"probe_group,omitempty"`
	// Files are those that the sidecar renders, each with its state.
	Files []topology.File `json:"files,omitempty"`
	// Problems lists in sentences what prevents the sidecar from leading or from storing a route, such
	// as a disk that does not respond.
	Problems []string `json:"problems,omitempty"`
	// LoginFailures are the logins that were refused with the sidecar's passwords. Nil: not all were
	// tested yet.
	LoginFailures *topology.LoginFailures `json:"login_failures,omitempty"`
	// Notices ask an operator to do something, such as to renew a certificate. They do not prevent
	// the sidecar from leading.
	Notices []string `json:"notices,omitempty"`
}

// UnchangedView confirms that the leader's view of a server is still valid.
type UnchangedView struct {
	Server topology.Addr
	Age    time.Duration // of the newest reading; sent in microseconds
}

// UnchangedViews is a list of views that are still valid. Sidecars send thousands of them each
// second, so the list is encoded as one text: an address, its age in microseconds, the next
// address, and so on, each followed by a space.
type UnchangedViews []UnchangedView

// MarshalText implements [encoding.TextMarshaler].
func (c UnchangedViews) MarshalText() ([]byte, error) {
	text := make([]byte, 0, 32*len(c))
	for _, a := range c {
		text = append(append(text, a.Server...), ' ')
		text = append(strconv.AppendInt(text, max(0, a.Age.Microseconds()), 10), ' ')
	}
	return text, nil
}

// UnmarshalText implements [encoding.TextUnmarshaler]. It does not check the addresses, because the
// leader ignores unknown ones.
func (c *UnchangedViews) UnmarshalText(text []byte) error {
	*c = make(UnchangedViews, 0, bytes.Count(text, []byte(" "))/2)
	for rest := string(text); rest != ""; {
		server, after, _ := strings.Cut(rest, " ")
		age, after, ended := strings.Cut(after, " ")
		µs, err := strconv.ParseInt(age, 10, 64)
		if err != nil || !ended || µs < 0 || µs > int64(math.MaxInt64/time.Microsecond) {
			return fmt.Errorf("peer report: invalid age %q for %q; expected a number of microseconds", age, server)
		}
		*c, rest = append(*c, UnchangedView{topology.Addr(server), time.Duration(µs) * time.Microsecond}), after
	}
	return nil
}

// AgedView is a view with ages instead of times, so that the clocks of the two nodes may differ.
type AgedView struct {
	topology.View
	Age      topology.Duration `json:"age"`
	StateAge topology.Duration `json:"state_age,omitempty"`
}

// Age replaces the times of a view with ages. Use it before the view is sent.
func Age(v topology.View, now time.Time) AgedView {
	a := AgedView{View: v, Age: topology.Duration(max(0, now.Sub(v.At)))}
	if !v.StateAt.IsZero() {
		a.StateAge = topology.Duration(max(0, now.Sub(v.StateAt)))
	}
	return a
}

// OnClock replaces the ages of a received view with times on the clock of this node.
func (a AgedView) OnClock(now time.Time) topology.View {
	v := a.View
	v.At, v.StateAt = now.Add(-a.Age.D()), time.Time{}
	if v.State != nil {
		v.StateAt = now.Add(-a.StateAge.D())
	}
	return v
}

// ReportReply is the leader's answer.
type ReportReply struct {
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	// Index is the leader's applied ledger index. A sidecar whose own ledger is behind it does not
	// know the current epochs yet.
	Index uint64 `json:"index"`
	// Lease is how long the sidecar may continue to route writes, from the time before it sent the
	// report.
	Lease topology.Duration `json:"lease"`
	// Clock is the time of day of most sidecars. Only voters get it.
	Clock time.Time `json:"clock,omitzero"`
	// ProcessedSeq is the newest report that the leader has processed completely. The next
	// reports need only contain changes since then. 0: the next one must contain everything.
	ProcessedSeq uint64 `json:"processed_seq,omitempty"`
	// ProbeGroupMembers are the sidecars that divide the monitoring of the servers among
	// themselves, including the receiver.
	ProbeGroupMembers []string `json:"probe_group_members,omitempty"`
	// ProbeNow are servers that the sidecar must read immediately. It repeats a [ProbeRequest],
	// because that one does not arrive if the leader cannot connect to the sidecar.
	ProbeNow []topology.Addr `json:"probe_now,omitempty"`
	// IsCutOff is true if the sidecar cannot reach a primary, while another node with a proxy reaches
	// all of them.
	IsCutOff bool `json:"is_cut_off,omitempty"`
	// LacksUsers is true if the node's proxy lacks a user that most others have, and another proxy
	// lacks none.
	LacksUsers bool `json:"lacks_users,omitempty"`
}

// PrepareRequest asks a sidecar to prepare its proxy for a switchover.
type PrepareRequest struct {
	Cluster string `json:"cluster"`
	// Transactions is set when the proxy has paused writes: wait for open transactions, at most for
	// this time.
	Transactions topology.Duration `json:"transactions,omitempty"`
	// KeepsInserts is true if sessions must keep their connection after an INSERT, even those of
	// stateless users.
	KeepsInserts bool `json:"keeps_inserts,omitempty"`
	// Hold asks the proxy to hold writes instead.
	Hold Hold `json:"hold,omitzero"`
}

// AttemptRequest asks a sidecar for one attempt to pause writes.
type AttemptRequest struct {
	Cluster string `json:"cluster"`
	// Hold is the attempt. Without it, the sidecar only says whether its clients need attempts.
	Hold Hold `json:"hold,omitzero"`
	// HasFailed ends the last attempt, because transactions remain elsewhere.
	HasFailed bool `json:"has_failed,omitempty"`
}

// AttemptReply is the answer to a [AttemptRequest].
type AttemptReply struct {
	// NeedsAttempts is true if clients use transactions or advisory locks.
	NeedsAttempts bool `json:"needs_attempts,omitempty"`
	// WasSkipped is true if the proxy has not held writes.
	WasSkipped bool `json:"was_skipped,omitempty"`
	// Unfinished counts the sessions that still had a transaction or a short advisory lock.
	Unfinished int `json:"unfinished,omitempty"`
}

// Hold asks a proxy to hold new writes for a moment.
type Hold struct {
	// ID is new for each hold.
	ID string `json:"id"`
	// Epoch is that of the open route. A proxy with another route does nothing.
	Epoch uint64 `json:"epoch"`
	// For is how long the hold lasts. The sidecar limits it.
	For topology.Duration `json:"for"`
}

// ProbeRequest asks a sidecar to read the state of servers immediately, instead of at the next
// regular time.
type ProbeRequest struct {
	Cluster string          `json:"cluster"`
	Servers []topology.Addr `json:"servers"`
	// RefreshOnly is true if the leader suspects no failure, and only needs new readings. The sidecar
	// then does not change how often it probes the servers.
	RefreshOnly bool `json:"refresh_only,omitempty"`
}

// ProbeReply contains the new views.
type ProbeReply struct {
	Node  string     `json:"node"`
	Views []AgedView `json:"views"`
}

// ShareTexts saves memory: equal texts in all views use the same memory. Thousands of servers have
// the same version and the same source, but each message has its own copy of these texts.
func (h *Report) ShareTexts() {
	for i := range h.Views {
		shareTexts(&h.Views[i].View)
	}
}

func shareTexts(v *topology.View) {
	unify(&v.Observer)
	unify(&v.Server)
	st := v.State
	if st == nil {
		return
	}
	for _, text := range []*string{&st.Flavor, &st.Version, &st.ServerUUID, &st.Machine, &st.Boot, &st.KeptCommitsOf,
		&st.BinlogFormat,
		&st.GTIDMode, &st.SemiSync.WaitPoint} {
		unify(text)
	}
	unify(&st.ReportedAs)
	for i := range st.Replicas {
		unify(&st.Replicas[i])
	}
	for i := range st.Sources {
		unify(&st.Sources[i].Addr)
		unify(&st.Sources[i].SourceID)
	}
}

func unify[T ~string](text *T) { *text = unique.Make(*text).Value() }
