package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Server is the assessment of one server. The values of a server that is not [Server.Fresh] are
// from its last reading. Check [Server.Fresh] or [Server.WasRead] first; both accept nil.
type Server struct {
	Addr     topology.Addr
	Identity topology.Identity
	Reach    topology.Reachability
	ReadAt   time.Time
	Views    []topology.View
	// Record is the record of the ledger, after the current readings were applied to it.
	Record *model.Record

	Settings
	Traits   Traits
	Channels []*Channel
	Commits  Commits

	// Restarted is true if the server has another boot ID than the ledger knows. For the primary, the
	// ledger knows the last run in which it accepted writes. No record changes during a recovery.
	Restarted bool
	// IsTopServer is true if the transactions of an upstream enter a standby here, or may. After a
	// failover, that is also true for the former top server until its channel is removed.
	IsTopServer bool
	// Integrity is Yes if the server has the rows that its GTIDs claim, No if rows are certainly
	// missing, and Unknown if they may be.
	Integrity Verdict
	// Executed and Received are its transactions, without and with those in its relay logs.
	Executed, Received History
	// Errant are the transactions that exist only on this server or on its replicas.
	Errant gtid.Set

	cluster *Cluster
	state   *topology.State // nil if it was never read
	// siblings are the IDs of the other servers if this one relays the transactions of an upstream;
	// otherwise nil.
	siblings []string
}

// Settings describe a server for messages and for rules about its configuration.
type Settings struct {
	Product, Version, Series              string // Series is the major and minor version, such as "8.4"
	ServerID                              uint32
	ServerUUID                            string
	BinlogFormat, BinlogFilters, GTIDMode string
	LogBin, GTIDStrict, SuperReadOnly     bool
	ReportedAs                            topology.Addr // report_host and report_port
	// LogsReplicated is true if the server writes the transactions that it applies to its binary log.
	LogsReplicated, LogClosed, MayLoseCommits bool
	PersistedWritable                         []string
	Events                                    *topology.Events
	Connections, MaxConnections               int
	FullStatementLimit                        int
	// Obstacle is the reason why applications cannot write although the server is not read-only.
	Obstacle *reason.Reason
	// Unread describes which optional parts of the reading have failed.
	Unread string
	// EventsError describes which limit the last listing of the events has exceeded.
	EventsError string
}

// Channel is one replication channel of a server.
type Channel struct {
	Name string
	// Addr is the source as the replica names it, and Source the server that this means.
	Addr, Source               topology.Addr
	IO, SQL                    topology.Thread
	IOError, SQLError, Filters string
	IOErrno, SQLErrno          int
	// Stops are the errors of the stopped threads, the worst first.
	Stops []Stop
	// LacksGTID is true if the channel does not use GTID positioning although the cluster does.
	GTID, LacksGTID, NeverConnected bool
	// HasOldPosition is [topology.Source.HasOldPosition].
	HasOldPosition bool
	// HasUntil is true if a person has told the applier where to stop.
	HasUntil bool
	// GivesUp is [topology.Source.GivesUp].
	GivesUp                bool
	Delay, HeartbeatPeriod topology.Duration
	// Silence is the time since the last event; nil: unknown. The source counts as silent after
	// SilenceLimit. That is 0 without heartbeats, because an idle source is silent too.
	Silence      *topology.Duration
	SilenceLimit time.Duration
	// Received are the transactions that have arrived on this channel.
	Received History
	// Applied is the position in the binary log of the source up to which it has applied events.
	Applied topology.Coordinates
	raw     *topology.Source
}

// newServer interprets the reading of one server, without comparing it with others.
func (c *Cluster) newServer(server *topology.Server) *Server {
	s := &Server{Addr: server.Addr, Identity: server.Identity, Reach: server.Reach, ReadAt: server.ReadAt, Views: server.Views,
		cluster: c,
		Record:  new(c.Records.Of(server.Addr))}
	s.state = withRevertFacts(c.withSiteFacts(server.State), s.Record.Revert)
	st := s.state
	if st == nil {
		return s
	}
	s.Restarted, s.Traits, s.Commits = s.RestartedSince(s.Record.BootID), traitsOf(st.Flavor), commitsOf(st.SemiSync)
	s.Settings = Settings{Product: st.Flavor, Version: st.Version, ServerID: st.ServerID, ServerUUID: st.ServerUUID,
		BinlogFormat: st.BinlogFormat, BinlogFilters: st.BinlogFilters, GTIDMode: st.GTIDMode,
		LogBin: st.LogBin, GTIDStrict: st.GTIDStrict, SuperReadOnly: st.SuperReadOnly, ReportedAs: st.ReportedAs,
		LogsReplicated: st.LogBin && st.LogReplicaUpdates, LogClosed: st.LogClosed, MayLoseCommits: st.MayLoseCommits,
		PersistedWritable: st.PersistedWritable, Events: st.Events, Connections: st.Connections,
		MaxConnections: st.MaxConnections, Obstacle: st.Obstacle(), Unread: st.Unread, EventsError: st.EventsError,
		FullStatementLimit: st.FullStatementLimit}
	if major, minor := st.MajorVersion(); major != 0 {
		s.Series = strconv.Itoa(major) + "." + strconv.Itoa(minor)
	}
	for n := range st.Sources {
		s.Channels = append(s.Channels, c.newChannel(&st.Sources[n]))
	}
	s.IsTopServer = c.isTopServer(s)
	if c.relaysUpstream(s) {
		s.siblings = c.originsExcept(s.Addr)
	}
	return s
}

func (c *Cluster) newChannel(src *topology.Source) *Channel {
	return &Channel{Name: src.Channel, Addr: src.Addr, Source: c.snapshot.SourceOfChannel(src),
		IO: src.IO, SQL: src.SQL, IOError: src.IOError, SQLError: src.SQLError, Filters: src.Filters, IOErrno: src.IOErrno,
		SQLErrno: src.SQLErrno, Stops: stoppedBy(src), GTID: src.GTID, NeverConnected: src.NeverConnected, Delay: src.Delay,
		HeartbeatPeriod: src.HeartbeatPeriod, Silence: src.Silence, SilenceLimit: c.silenceLimit(src), Applied: src.AppliedTo,
		HasUntil: src.HasUntil, GivesUp: src.GivesUp,
		HasOldPosition: src.HasOldPosition, raw: src}
}

// Fresh reports whether the sidecars reach the server, so that its reading is recent. It accepts
// nil.
func (s *Server) Fresh() bool { return s.WasRead() && s.Reach == topology.Up }

// WasRead reports whether there is a reading, however old it is.
func (s *Server) WasRead() bool { return s != nil && s.state != nil }

// BootID changes with each start of the server.
func (s *Server) BootID() string {
	if !s.WasRead() {
		return ""
	}
	return s.state.BootID()
}

// RestartedSince reports whether the server has another boot ID than a known one.
func (s *Server) RestartedSince(run string) bool { return s != nil && s.state.RestartedSince(run) }

// RoundTrip returns the longest round trip from a sidecar to the server; zero if none is known.
func (s *Server) RoundTrip() topology.Duration {
	if s == nil {
		return 0
	}
	return (&topology.Server{Views: s.Views}).RoundTrip()
}

// Writable reports whether the server is not read-only.
func (s *Server) Writable() bool { return s != nil && s.state.Writable() }

// IsWritableOrTop reports whether the server is writable, or is the top server of a standby. New
// transactions then enter the cluster there, which only the primary may allow.
func (s *Server) IsWritableOrTop() bool { return s.Writable() || (s != nil && s.IsTopServer) }

// IsFullyReadOnly reports whether the server is fully read-only, also for privileged accounts, and
// is no top server. It is not the opposite of [Server.IsWritableOrTop]: both are false for MySQL
// with read_only but without super_read_only.
func (s *Server) IsFullyReadOnly() bool {
	return s != nil && isFullyReadOnly(s.state) && !s.IsTopServer
}

// isFullyReadOnly requires super_read_only on MySQL, because accounts with SUPER or
// CONNECTION_ADMIN can write in spite of read_only.
func isFullyReadOnly(st *topology.State) bool {
	return st != nil && st.ReadOnly && (st.SuperReadOnly || st.Flavor != "mysql")
}

// ReadOnlyWords names the variable that makes the server read-only.
func (s *Server) ReadOnlyWords() string {
	if s.state.SuperReadOnly {
		return "super_read_only=1"
	}
	return "read_only=1"
}

// IsReplica reports whether a source is configured, even if replication is stopped.
func (s *Server) IsReplica() bool { return s != nil && len(s.Channels) > 0 }

// MultiSource reports whether the server has several sources, each with its own channel.
func (s *Server) MultiSource() bool { return s != nil && len(s.Channels) > 1 }

// IsLeftAlone reports whether Remora neither moves a replica nor relies on it, because it has
// several sources, another tool manages it, or its data are incomplete.
func (s *Server) IsLeftAlone() bool { return s.state.IsUnmanaged() || s.Record.Cloning != nil }

// MayBeMoved reports whether a failover may change the source of the server without anybody's
// consent.
func (s *Server) MayBeMoved() bool { return !s.IsLeftAlone() && !s.Record.Held.Any() }

// IsDelayed reports whether a replica has a configured delay.
func (s *Server) IsDelayed() bool { return s.IsReplica() && s.Channel().Delay > 0 }

// IsTainted reports whether the server lacks rows or may lack them, see [Server.Integrity].
func (s *Server) IsTainted() bool { return s != nil && s.Integrity.Reason != "" }

// HasTooManyConnections reports whether the server has reached its maximum number of connections.
func (s *Server) HasTooManyConnections() bool { return s != nil && s.state.HasTooManyConnections() }

// Channel returns the default channel, or else the first one; nil if there is none.
func (s *Server) Channel() *Channel {
	if !s.IsReplica() {
		return nil
	}
	return s.Channels[max(0, slices.IndexFunc(s.Channels, func(x *Channel) bool { return x.Name == "" }))]
}

// ChannelTo returns the channel on which the server replicates from a source; nil if there is none.
func (s *Server) ChannelTo(source topology.Addr) *Channel {
	if s == nil {
		return nil
	}
	x, _ := xslices.Find(s.Channels, func(x *Channel) bool { return x.Source == source })
	return x
}

// ChannelNames lists the sources of a replica, each with the name of its channel.
func (s *Server) ChannelNames() string {
	return xslices.Join(s.Channels, ", ", func(x *Channel) string {
		return fmt.Sprintf("%s on %s", x.Addr, cmp.Or(phrase.When(x.Name != "", "channel %s", x.Name), "the default channel"))
	})
}

// Replicates reports whether the server is up, and both threads of its channel are running.
func (s *Server) Replicates() bool { return s.Fresh() && s.IsReplica() && s.Channel().Runs() }

// Receives reports whether a replica certainly still receives from a source: its current reading
// shows a connected IO thread that has not been silent for too long. A stopped SQL thread says
// nothing about the source.
func (s *Server) Receives(source topology.Addr) bool {
	x := s.ChannelTo(source)
	if !s.Fresh() || x == nil || x.IO != topology.ThreadYes {
		return false
	}
	isSilent := x.Silence != nil && x.SilenceLimit != 0 && x.Silence.D() >= x.SilenceLimit
	return !isSilent
}

// StoppedChannel is the first stopped channel of a readable replica, with the errors that stopped
// it.
func (s *Server) StoppedChannel() (*Channel, []Stop) {
	if s.Fresh() {
		if x, ok := xslices.Find(s.Channels, (*Channel).IsStopped); ok {
			return x, x.Stops
		}
	}
	return nil, nil
}

// IsGroupMember reports whether the last reading shows a member of a group.
func (s *Server) IsGroupMember() bool { return s.WasRead() && s.state.Group != "" }

// RefuseGroupMember returns why Remora leaves the server alone; nil unless it is a member of a
// group.
func (s *Server) RefuseGroupMember() *model.Refusal {
	if !s.IsGroupMember() {
		return nil
	}
	return model.RefuseGroupMember(s.Addr, s.state.Group)
}

// IsEmpty reports whether the server at this address has no tables of users, and is not the one
// that had the history of the cluster. Its setup may have left GTIDs of its own.
func (s *Server) IsEmpty() bool {
	c := s.cluster
	t := c.RecentTest(s.Addr)
	if t == nil || t.HasTables == nil || *t.HasTables {
		return false
	}
	hasLostHistory := s.Fresh() && s.Executed.Empty() && c.Primary.WasRead() && !c.Primary.Executed.Empty()
	return hasLostHistory || s.ReplacedView() != nil
}

// ReplacedView returns a view that found another server at this address; nil if there is none.
func (s *Server) ReplacedView() *topology.View {
	if s != nil {
		if v, ok := xslices.Find(s.Views, func(v topology.View) bool { return v.Reach == topology.Replaced }); ok {
			return &v
		}
	}
	return nil
}

// AcceptsLogins is [topology.Server.AcceptsLogins]. It accepts nil.
func (s *Server) AcceptsLogins() bool {
	return s != nil && (&topology.Server{Reach: s.Reach, Views: s.Views}).AcceptsLogins()
}

// IsShownDown reports whether Remora may tell a person that a server is down: most sidecars cannot
// reach it, and nothing answers at its address. It accepts nil.
func (s *Server) IsShownDown() bool {
	return s != nil && s.Reach == topology.Down && !s.AcceptsLogins() && s.ReplacedView() == nil
}

// HasEnded reports whether the host of the server refuses connections, so that its process has
// ended.
func (s *Server) HasEnded() bool {
	return slices.ContainsFunc(s.Views, func(v topology.View) bool { return v.Reach == topology.Refused })
}

// Lists reports whether a program is connected to the server as a replica under an address.
func (s *Server) Lists(a topology.Addr) bool {
	return s.WasRead() && slices.Contains(s.state.Replicas, a)
}

// HasReplicas reports whether any program is connected to the server as a replica.
func (s *Server) HasReplicas() bool {
	return s.WasRead() && len(s.state.Replicas)+s.state.UnnamedReplicas > 0
}

// SharesID reports whether two servers have the same server_uuid, or server_id on MariaDB. A source
// cannot tell them apart.
func (s *Server) SharesID(o *Server) bool { return s.state.ID() != "" && s.state.ID() == o.state.ID() }

// Runs reports whether both threads are running.
func (x *Channel) Runs() bool { return x.IO == topology.ThreadYes && x.SQL == topology.ThreadYes }

// IsStopped reports whether at least one thread is stopped.
func (x *Channel) IsStopped() bool { return x.IO == topology.ThreadNo || x.SQL == topology.ThreadNo }

// IsIdle reports whether the IO thread is stopped, and neither thread has an error.
func (x *Channel) IsIdle() bool {
	return x.IO == topology.ThreadNo && x.IOError == "" && x.SQLError == ""
}

// IsStoppedManually reports whether a thread stopped without an error. An error of one thread does
// not stop the other one.
func (x *Channel) IsStoppedManually() bool {
	return stoppedThreads(x).Any()
}

// ID is what a source knows the server by: its server_uuid on MySQL, otherwise its server_id.
func (s *Server) ID() string {
	if !s.WasRead() {
		return s.Identity.ID()
	}
	return s.state.ID()
}

// HasIDOfPrimary reports whether this server is not the primary, but has the primary's server_id.
func (s *Server) HasIDOfPrimary() bool { return s != nil && s.cluster.hasIDOfPrimary(s) }

// IsSameProcess reports whether two readings are from one running server.
func (s *Server) IsSameProcess(o *Server) bool {
	return s.state.Boot != "" && s.state.Boot == o.state.Boot && s.state.Machine == o.state.Machine
}

// CannotApply reports whether an error keeps a replica from applying its relay log. A stop within
// an incomplete transaction is no such error, nor is one of a strict mode that is off now.
func (s *Server) CannotApply() bool {
	x := s.Channel()
	hasApplierFailed := x != nil && x.SQL == topology.ThreadNo && x.SQLError != ""
	if !hasApplierFailed || s.HasAppliedAll() {
		return false
	}
	return !s.cluster.stoppedInTransaction(s) && !s.state.IsPastStrictError(x.raw)
}

// Unapplied returns how many transactions a server has received and not executed.
func (s *Server) Unapplied() uint64 { return s.state.Unapplied() }

// Running returns how long a server has run, and when it was first read since its start.
func (s *Server) Running() (uptime time.Duration, firstRead time.Time) {
	return s.state.Uptime.D(), s.ReadAt.Add(-s.state.ObservedUptime.D())
}
