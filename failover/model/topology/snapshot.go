package topology

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// Snapshot is everything that the leader knows of a cluster at one time: the combined views of the
// sidecars, the state of the proxies, and the committed route.
type Snapshot struct {
	Cluster string    `json:"cluster"`
	TakenAt time.Time `json:"taken_at"`
	// Observers are all configured sidecars, sorted, including those that do not report.
	Observers []string `json:"observers"`
	// Servers are sorted by address.
	Servers []Server `json:"servers"`
	Route   Route    `json:"route"`
	// Proxies are sorted by node.
	Proxies []Proxy `json:"proxies"`
	// Publications has the state of each external store, in the configured order.
	Publications []Publication `json:"publications,omitempty"`
	// Files are the files that the sidecars render, sorted by node and destination.
	Files []File `json:"files,omitempty"`
	// Sidecars are the reporting sidecars, sorted by node.
	Sidecars []Sidecar `json:"sidecars,omitempty"`
}

// Sidecar is the health of a sidecar, as the sidecar reports it.
type Sidecar struct {
	// Node is the name of the sidecar.
	Node string `json:"node"`
	// Leads is true if the sidecar is the leader.
	Leads bool `json:"leads,omitempty"`
	// Started is the start time of its process. It is omitted before its first report.
	Started time.Time `json:"started,omitzero"`
	// ProbeGroup is true if the sidecar monitors only a part of the servers. So it is normal that it
	// has no view of the others.
	ProbeGroup bool `json:"probe_group,omitempty"`
	// Problems lists in sentences what prevents the sidecar from leading, such as a disk that does not
	// respond.
	Problems []string `json:"problems,omitempty"`
	// LoginFailures are the refused logins. Nil: the sidecar has not tested all logins yet.
	LoginFailures *LoginFailures `json:"login_failures,omitempty"`
}

// LoginFailures are the logins that failed with the passwords in the configuration of one sidecar.
type LoginFailures struct {
	// Servers are those that refuse mysql.password.
	Servers Refusals `json:"servers,omitzero"`
	// Replication are the servers that refuse mysql.replication_password.
	Replication Refusals `json:"replication,omitzero"`
	// Proxy is the error of a ProxySQL that refuses proxysql.password.
	Proxy string `json:"proxy,omitempty"`
	// Applications are the passwords in the ProxySQL of the sidecar that a server would refuse.
	Applications []WrongPassword `json:"applications,omitempty"`
}

// MaxWrongPasswords limits [LoginFailures.Applications].
const MaxWrongPasswords = 256

// WrongPassword names a user of a proxy whose password fits none of its accounts on a server.
type WrongPassword struct {
	// Server is the address of the server.
	Server Addr `json:"server"`
	// User is the name of the user.
	User string `json:"user"`
	// HasSessions is true if the user is still connected to the server.
	HasSessions bool `json:"has_sessions,omitempty"`
}

// Refusals are the servers that refuse an account.
type Refusals struct {
	// Count is the number of these servers.
	Count int `json:"count"`
	// First is the first server by address.
	First Addr `json:"first"`
	// Cause is the class of Error.
	Cause CauseKind `json:"cause,omitempty"`
	// Error is the error of the first server.
	Error string `json:"error"`
}

// String returns the first server with its error, and the number of the others.
func (r Refusals) String() string {
	if r.Count > 1 {
		return fmt.Sprintf("%s and %d more: %s", r.First, r.Count-1, r.Error)
	}
	return fmt.Sprintf("%s: %s", r.First, r.Error)
}

// Server is one server of a snapshot.
type Server struct {
	Addr Addr `json:"addr"`
	// Names are other addresses of the same server, sorted.
	Names []Addr `json:"names,omitempty"`
	// Identity is the identity that the ledger has recorded.
	Identity Identity `json:"identity,omitzero"`
	// Reach indicates whether the sidecars can reach the server.
	Reach Reachability `json:"reach"`
	// State is the newest reading, or nil. ReadAt is its time. For a server that is down, it is
	// the last reading before the failure.
	State *State `json:"state,omitempty"`
	// ReadAt is the time of the last complete reading.
	ReadAt time.Time `json:"read_at,omitzero"`
	// Views contains the newest view of each observer, without its state.
	Views []View `json:"views,omitempty"`
}

// Reachability indicates whether the sidecars can reach a server. [Merge] explains the values.
type Reachability string

// The verdicts.
const (
	Up      Reachability = "up"      // at least one sidecar has read its state recently
	Stuck   Reachability = "stuck"   // it answers only with errors, such as too many connections
	Down    Reachability = "down"    // a majority of all sidecars cannot reach it, and none can
	Partial Reachability = "partial" // some sidecars cannot reach it, but too few for Down
	Unclear Reachability = "unknown" // no recent views
)

// Describe returns the reason for a verdict, as a clause for messages.
func (v Reachability) Describe() string {
	return cmp.Or(map[Reachability]string{Stuck: "it responds only with errors", Down: "no sidecar can reach it",
		Partial: "some sidecars cannot reach it"}[v], "no sidecar has read its status recently")
}

// Proxy is the state of a ProxySQL for this cluster, as its sidecar last reported it.
type Proxy struct {
	// Node is the name of the sidecar.
	Node string `json:"node"`
	// Seen is the time of the last report.
	Seen time.Time `json:"seen,omitzero"`
	// Agent is true if its sidecar is not a member of Raft.
	Agent bool `json:"agent,omitempty"`
	// Epoch is the newest epoch that the sidecar has applied to the proxy and verified.
	Epoch uint64 `json:"epoch"`
	// LastReadEpoch is the last known epoch of a proxy that the sidecar cannot read now. The proxy
	// still has this epoch, or it has restarted. After a restart its writer is fenced.
	LastReadEpoch uint64 `json:"last_read_epoch,omitempty"`
	// Writer is the current writer in the proxy.
	Writer Addr `json:"writer,omitempty"`
	Mode   Mode `json:"mode,omitempty"`
	// WritesHeldAt is when the proxy stopped sending writes to a primary, and WritesOpenedAt is when
	// it started again. Both are the times of the reports to the leader. Zero: not since the leader
	// was elected.
	WritesHeldAt time.Time `json:"writes_held_at,omitzero"`
	// WritesOpenedAt is when the proxy started to send writes again.
	WritesOpenedAt time.Time `json:"writes_opened_at,omitzero"`
	// LastFence is the last time in which the sidecar had fenced an open proxy for lack of a lease.
	LastFence Period `json:"last_fence,omitzero"`
	// FencedAt is the time of the first report at its epoch since which no write can pass the proxy.
	FencedAt time.Time `json:"fenced_at,omitzero"`
	// IsWriterIdle is true if no session had a connection to the writer when the proxy had paused it.
	// So no further statement can arrive there. False also means unknown.
	IsWriterIdle bool `json:"is_writer_idle,omitempty"`
	// Attached are the connections to the writer that sessions still had at that time, at most
	// MaxAttached. Such a session is in a transaction, or has a state that ProxySQL cannot move.
	Attached []Connection `json:"attached,omitempty"`
	// IsUnconfirmed is true if Remora's last change of the proxy was interrupted.
	IsUnconfirmed bool `json:"-"`
	// LedgerEpoch is the newest epoch that the sidecar knows. The sidecar never opens the proxy for
	// writes with an older one.
	LedgerEpoch uint64 `json:"ledger_epoch,omitempty"`
	// ProcessEnded is true if the admin port refuses connections, although the sidecar has reached it
	// before. So the process has ended and routes nothing. After a restart its writer is fenced.
	ProcessEnded bool `json:"process_ended,omitempty"`
	// Hung is true if the admin interface does not answer. So it is unknown what the proxy routes,
	// and the sidecar cannot fence the proxy through this interface.
	Hung bool `json:"hung,omitempty"`
	// NeverReached is true if the admin port refuses connections, and the sidecar has never reached
	// it. The configured address may be wrong, so the proxy may run and route writes. Hung is also
	// set.
	NeverReached bool `json:"never_reached,omitempty"`
	// LoginRefused is true if the admin interface rejects the sidecar's user or password.
	LoginRefused bool `json:"login_refused,omitempty"`
	// CutoffMethod specifies by which method the sidecar has disconnected a hung proxy from its
	// servers. It is empty if this did not happen, or if the admin interface answers again.
	CutoffMethod string `json:"cutoff_method,omitempty"`
	// LeaseExpired is true if the sidecar has not reported for the time of its lease and the fence
	// time. So it has fenced its proxy, unless the servers confirm its route. If the proxy hung at
	// the last report, LeaseExpired stays false until an operator confirms that the proxy is fenced.
	LeaseExpired bool `json:"lease_expired,omitempty"`
	// OutlastsLease is true if the end of the lease would not fence the proxy, because its sidecar
	// cannot reach it or would leave it alone.
	OutlastsLease bool `json:"outlasts_lease,omitempty"`
	// IsStarting is true if the sidecar has just started, and its proxy has not been open yet.
	IsStarting bool `json:"is_starting,omitempty"`
	// IsLeaving is true if the node is being drained or stopped on purpose.
	IsLeaving bool `json:"is_leaving,omitempty"`
	// RemoveAfter is the time of silence after which the leader removes this silent agent; 0: never.
	RemoveAfter Duration `json:"remove_after,omitempty"`
	// IsEmpty is true if the hostgroups of an observed cluster have no servers.
	IsEmpty bool `json:"is_empty,omitempty"`
	// WasManaged is true if the proxy of an observed cluster shows that Remora has routed the cluster,
	// and has not released it.
	WasManaged bool `json:"was_managed,omitempty"`
	// Absent is true if the node was a voter before the fleet was recovered, and has not joined
	// since.
	Absent bool `json:"absent,omitempty"`
	// CanConfirm is true if the node can keep a route without the leader while the servers confirm
	// it. It is false after an operator has confirmed that the proxy is fenced.
	CanConfirm bool `json:"can_confirm,omitempty"`
	// SidecarProblem is the reason why a sidecar that still reports cannot store routes. It gets no
	// lease during a recovery, and then counts as silent.
	SidecarProblem string `json:"sidecar_problem,omitempty"`
	// StoredEpoch is the epoch of the route on the sidecar's disk. It never confirms an older one.
	StoredEpoch uint64 `json:"stored_epoch,omitempty"`
	// NewestEpoch is the highest epoch that the proxy or its sidecar has, even if it is not applied.
	NewestEpoch uint64 `json:"newest_epoch,omitempty"`
	// Override is an operator's change that replaces the route in this proxy; nil: none.
	Override *Override `json:"override,omitempty"`
	// Rows are the rows that have other settings than the defaults, or whose name is no server.
	Rows []Row `json:"rows,omitempty"`
	// Silent is true if several reports of the sidecar are missing. The proxy may still route writes,
	// because the lease of the sidecar may still be valid.
	Silent bool `json:"silent,omitempty"`
	// Error is the reason why the proxy does not have the newest epoch, or has not saved it.
	Error string `json:"error,omitempty"`
	// IsErrorHarmless is true if only the copy on disk is outdated, and that copy has no writer.
	IsErrorHarmless bool `json:"is_error_harmless,omitempty"`
	// Drift are rows that somebody else changed and that the sidecar has corrected.
	Drift []string `json:"drift,omitempty"`
	// Conflict names another tool that also changes the hostgroups of Remora. The sidecar does not
	// change such a proxy.
	Conflict string `json:"conflict,omitempty"`
	// Readers are the servers that get reads. They are reported only with a Conflict and in observe
	// mode; otherwise they are those of the route.
	Readers []Addr `json:"readers,omitempty"`
	// Failures are the servers of the cluster that the proxy has just failed to use.
	Failures []ServerFailure `json:"failures,omitempty"`
	// Unused are the readers that get no new reads, and on which no session has a connection any more.
	Unused []Addr `json:"unused,omitempty"`
	// Users are the users of the proxy whose default hostgroup belongs to the cluster, sorted.
	Users []string `json:"users,omitempty"`
	// RuleUsers are the further users whose statements a query rule can send to the cluster, sorted.
	RuleUsers []string `json:"rule_users,omitempty"`
	// MissingUsers are some users of the cluster that other proxies have and this one lacks, sorted.
	// Only the leader sets them.
	MissingUsers []string `json:"missing_users,omitempty"`
	// RefusesUsers is true if the proxy lacks a user that at least half of the proxies have. Only the
	// leader sets it.
	RefusesUsers bool `json:"refuses_users,omitempty"`
	// OtherHostgroups are the default hostgroups of users that contain the primary, and that are not
	// those of the cluster.
	OtherHostgroups []int `json:"other_hostgroups,omitempty"`
	// SharedServers has the servers of the cluster that also get statements through hostgroups which
	// Remora does not manage, with these hostgroups.
	SharedServers map[Addr][]int `json:"shared_servers,omitempty"`
	// KillsOnDisconnect is true if the proxy ends a running statement with KILL if its client
	// disconnects.
	KillsOnDisconnect bool `json:"kills_on_disconnect,omitempty"`
	// ShortLimit names a setting with which the proxy sends KILL for a statement on the writer after
	// less than an hour. It is empty if there is none.
	ShortLimit string `json:"short_limit,omitempty"`
	// RepeatsWrites names the setting with which the proxy executes a write again after its connection
	// broke. It is empty if there is none.
	RepeatsWrites string `json:"repeats_writes,omitempty"`
	// ClientLimit describes the limit at which the proxy may refuse new clients, as a clause without
	// a subject. It is empty if the proxy is at none.
	ClientLimit string `json:"client_limit,omitempty"`
	// Version is the version of ProxySQL.
	Version string `json:"version,omitempty"`
}

// ServerFailure records that a proxy cannot use a server in one hostgroup.
type ServerFailure struct {
	// Server is the address of the server.
	Server Addr `json:"server"`
	// Writer is true if the failure is in the writer hostgroup.
	Writer bool `json:"writer,omitempty"`
	// Shunned is true if ProxySQL has shunned the server.
	Shunned bool `json:"shunned,omitempty"`
	// Lagged is true if the server is shunned because of max_replication_lag.
	Lagged bool `json:"lagged,omitempty"`
	// IsIntermittent is true if connections have failed again and again in the last seconds, while
	// other statements have succeeded.
	IsIntermittent bool `json:"is_intermittent,omitempty"`
}

// FailureAt returns why the proxy cannot use a server as its writer or reader; nil if it can.
func (p Proxy) FailureAt(a Addr, asWriter bool) *ServerFailure {
	return xslices.FindPointer(p.Failures, func(x *ServerFailure) bool {
		return x.Server == a && x.Writer == asWriter && !p.Silent
	})
}

// AlwaysFails reports whether no statement of the proxy reaches a server as its writer or reader.
func (p Proxy) AlwaysFails(a Addr, asWriter bool) bool {
	x := p.FailureAt(a, asWriter)
	return x != nil && !x.IsIntermittent
}

// MayKeepOlderRoute reports whether the proxy may keep a route from before an epoch for as long as
// the servers confirm that route.
func (p Proxy) MayKeepOlderRoute(epoch uint64) bool {
	return p.CanConfirm && max(p.Epoch, p.LastReadEpoch) < epoch && !(p.RoutesNothing() && p.StoredEpoch >= epoch)
}

// IsSilentAgent reports whether the proxy belongs to an agent that does not report. A switchover
// does not wait for it, because among hundreds of agents, one is usually silent. The old primary is
// read-only before the new one opens, so this is safe.
func (p Proxy) IsSilentAgent() bool { return p.Agent && p.Silent }

// AwaitsRemoval reports whether an agent is silent, and no person has to remove it. Its proxy ends
// with it, so usually a pod was killed.
func (p Proxy) AwaitsRemoval() bool {
	return p.RemoveAfter > 0 && !p.OutlastsLease && p.SidecarProblem == ""
}

// IsStartingAgent reports whether an agent has not opened its proxy yet, and only waits for it.
// Among hundreds of agents, one is usually starting.
func (p Proxy) IsStartingAgent() bool {
	if !p.Agent || p.Conflict != "" || p.LeaseExpired {
		return false
	}
	return (p.StoredEpoch == 0 && p.Error == "") || p.IsStarting
}

// IsOpenedTo reports whether an operator has made the proxy send writes to a server.
func (p Proxy) IsOpenedTo(a Addr) bool { return p.Override != nil && p.Mode == Open && p.Writer == a }

// Satisfies reports whether no lease from a leader lets the proxy use a route from before an epoch.
// This is so if it has applied the epoch, if its lease has expired, or if it is off and its sidecar
// knows the epoch. See also [Proxy.MayKeepOlderRoute].
func (p Proxy) Satisfies(epoch uint64) bool {
	return p.LeaseExpired || max(p.Epoch, p.LastReadEpoch) >= epoch || (p.RoutesNothing() && p.LedgerEpoch >= epoch)
}

// CannotBeFenced reports whether the proxy would stay open at the end of its lease: its sidecar
// cannot change it, or an operator has forbidden that.
func (p Proxy) CannotBeFenced() bool {
	return ((p.Hung || p.LoginRefused) && p.CutoffMethod == "") || p.Override.DisablesFencing()
}

// SidecarSilent is the [Proxy.Fault] of a proxy whose sidecar does not report.
const SidecarSilent = "sidecar not reporting"

// Fault describes in a few words what is wrong with the proxy, apart from an old epoch. It is empty
// if nothing else is wrong.
func (p Proxy) Fault() string {
	switch {
	case p.CutoffMethod != "":
		return "cut off"
	case p.ProcessEnded:
		return "not running"
	case p.Hung:
		return "not responding"
	case p.SidecarProblem != "":
		return "cannot store routes"
	case p.Silent || p.LeaseExpired:
		return SidecarSilent
	case p.Conflict != "":
		return "conflict"
	}
	return ""
}

// DescribeProblem returns SidecarProblem as a clause that names the node.
func (p Proxy) DescribeProblem() string {
	return "the sidecar on " + p.Node + " cannot store routes: " + p.SidecarProblem
}

// RoutesNothing reports whether the proxy routes nothing: its process has ended, or the sidecar has
// disconnected it.
func (p Proxy) RoutesNothing() bool { return p.ProcessEnded || p.CutoffMethod != "" }

// WasFencedBefore reports whether no proxy has been able to send a write since a time, by a route
// from before an epoch.
func (s *Snapshot) WasFencedBefore(t time.Time, epoch uint64) bool {
	return !slices.ContainsFunc(s.Proxies, func(p Proxy) bool {
		return !p.Satisfies(epoch) || p.MayKeepOlderRoute(epoch) || p.FencedAt.IsZero() || !p.FencedAt.Before(t)
	})
}

// FirstHeldAfter returns when the first proxy stopped sending writes after a time; zero if none
// has.
func (s *Snapshot) FirstHeldAfter(t time.Time) (first time.Time) {
	for _, p := range s.Proxies {
		if p.WritesHeldAt.After(t) && (first.IsZero() || p.WritesHeldAt.Before(first)) {
			first = p.WritesHeldAt
		}
	}
	return first
}

// Server returns the server with an address; nil if there is none.
func (s *Snapshot) Server(a Addr) *Server {
	// slices.BinarySearchFunc would copy each server that it compares.
	i := sort.Search(len(s.Servers), func(i int) bool { return s.Servers[i].Addr >= a })
	if i == len(s.Servers) || s.Servers[i].Addr != a {
		return nil
	}
	return &s.Servers[i]
}

// State returns the state of a server; nil if it is unknown.
func (s *Snapshot) State(a Addr) *State {
	if server := s.Server(a); server != nil {
		return server.State
	}
	return nil
}

// Fresh reports whether the server is up, so that its State is recent.
func (s *Server) Fresh() bool { return s != nil && s.Reach == Up && s.State != nil }

// Period is a time between two moments, by the clock of a sidecar.
type Period struct {
	// From is the beginning.
	From time.Time `json:"from"`
	// To is the end. It is omitted while the period lasts.
	To time.Time `json:"to,omitzero"`
}
