package orchestrator

import (
	"cmp"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// The names of the fields in this package are those of orchestrator, with its misspellings.

// Key is an address. The zero value means none.
type Key struct {
	Hostname string
	Port     int
}

func keyOf(a topology.Addr) Key {
	if a == "" {
		return Key{}
	}
	return Key{a.Host(), a.Port()}
}

// NullInt is a number that may be unknown.
type NullInt struct {
	Int64 int64
	Valid bool
}

func seconds(d time.Duration, isKnown bool) NullInt { return NullInt{int64(d / time.Second), isKnown} }

// Coordinates are a position in a binary log. Remora knows them only for replicas without GTID.
type Coordinates struct {
	LogFile      string
	LogPos, Type int
}

// Instance describes a server.
//
//nolint:revive // clients depend on the names
type Instance struct {
	Key, MasterKey                                                 Key
	InstanceAlias, ServerUUID, Version, VersionComment, FlavorName string
	Uptime, ServerID                                               uint64
	ReadOnly                                                       bool

	Binlog_format, BinlogRowImage                                       string
	LogBinEnabled, LogReplicationUpdatesEnabled, LogSlaveUpdatesEnabled bool
	SelfBinlogCoordinates, ReadBinlogCoordinates                        Coordinates
	ExecBinlogCoordinates, RelaylogCoordinates                          Coordinates

	MasterUUID, AncestryUUID                                    string
	IsDetachedMaster, IsDetached, IsCoMaster                    bool
	ReplicationSQLThreadRuning, ReplicationIOThreadRuning       bool
	Slave_SQL_Running, Slave_IO_Running                         bool
	ReplicationSQLThreadState, ReplicationIOThreadState         int
	LastSQLError, LastIOError                                   string
	HasReplicationFilters, HasReplicationCredentials            bool
	ReplicationCredentialsAvailable                             bool
	SecondsBehindMaster, ReplicationLagSeconds, SlaveLagSeconds NullInt
	SQLDelay, ReplicationDepth                                  int
	Replicas, SlaveHosts                                        []Key

	SupportsOracleGTID, UsingOracleGTID, UsingMariaDBGTID, UsingPseudoGTID bool
	GTIDMode, ExecutedGtidSet, GtidPurged, GtidErrant                      string

	ClusterName, SuggestedClusterAlias, DataCenter, Region, PhysicalEnvironment string

	SemiSyncAvailable, SemiSyncMasterEnabled, SemiSyncMasterStatus bool
	SemiSyncReplicaEnabled, SemiSyncReplicaStatus                  bool
	SemiSyncPriority, SemiSyncMasterWaitForReplicaCount            int
	SemiSyncMasterClients                                          int
	SemiSyncMasterTimeout                                          int64

	LastSeenTimestamp                               string
	SecondsSinceLastSeen                            NullInt
	IsLastCheckValid, IsUpToDate, IsRecentlyChecked bool
	IsCandidate, IsDowntimed                        bool
	PromotionRule                                   policy.Promotion
	DowntimeReason, DowntimeOwner                   string
	DowntimeEndTimestamp, UnresolvedHostname        string
	ElapsedDowntime, LastDiscoveryLatency           time.Duration
	CountMySQLSnapshots                             int
	AllowTLS                                        bool
	Problems                                        []string

	addr topology.Addr
	tags map[string]string
}

// timestamp formats a time; empty for none.
func timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.DateTime)
}

// instanceOf describes an instance of a cluster. The name of the cluster is the address of its
// primary, because `which-cluster-master` prints that name.
func instanceOf(f *assess.Cluster, s *topology.Server) *Instance {
	rule, isChecked := f.Policy.Server(s.Addr), s.Reach != topology.Unclear
	x := &Instance{
		addr: s.Addr, Key: keyOf(s.Addr), InstanceAlias: rule.Alias, ClusterName: string(f.Snapshot.Route.Writer),
		SuggestedClusterAlias: f.Snapshot.Cluster, DataCenter: rule.DataCenter, Region: rule.Region,
		PromotionRule: rule.Promotion, IsCandidate: rule.Promotion == policy.Must || rule.Promotion == policy.Prefer,
		IsLastCheckValid: s.Fresh(), IsUpToDate: isChecked, IsRecentlyChecked: isChecked,
		LastSeenTimestamp: timestamp(s.ReadAt), SecondsSinceLastSeen: seconds(0, false),
		ReplicationSQLThreadState: -1, ReplicationIOThreadState: -1, Replicas: []Key{},
		IsCoMaster:       f.RingPartner() != nil && (s.Addr == f.PrimaryAddr || s.Addr == f.RingPartner().Addr),
		IsDetachedMaster: f.Record(s.Addr).Manual.Action == model.MoveDetach,
	}
	for _, r := range f.ReplicasOf(s.Addr) {
		x.Replicas = append(x.Replicas, keyOf(r.Addr))
	}
	x.SlaveHosts = x.Replicas
	if p, ok := xslices.Find(f.Properties, func(p policy.Properties) bool { return p.Server == s.Addr }); ok {
		x.tags = p.Tags
	}
	if d := f.Downtime(s.Addr); d != nil {
		x.IsDowntimed, x.DowntimeReason, x.DowntimeOwner, x.DowntimeEndTimestamp = true, d.Reason, d.By, timestamp(d.Until)
	}
	if s.State != nil {
		x.describeServer(s.State)
		x.describeReplica(f, s)
		x.GtidErrant, x.SecondsSinceLastSeen = f.Server(s.Addr).Errant.String(), seconds(f.Snapshot.TakenAt.Sub(s.ReadAt),
			true)
	}
	x.Problems = x.problems(f.Policy.Lag.Max.D())
	return x
}

func (x *Instance) describeServer(st *topology.State) {
	x.ServerUUID, x.ServerID, x.Uptime = st.ServerUUID, uint64(st.ServerID), uint64(max(0, st.Uptime.D()/time.Second))
	x.Version, x.FlavorName, x.ReadOnly = st.Version, "MariaDB", !st.Writable()
	x.Binlog_format, x.LogBinEnabled = st.BinlogFormat, st.LogBin
	x.LogReplicationUpdatesEnabled, x.LogSlaveUpdatesEnabled = st.LogReplicaUpdates, st.LogReplicaUpdates
	x.ExecutedGtidSet, x.GtidPurged = st.Executed.String(), st.Purged.String()
	if st.Flavor == "mysql" {
		x.FlavorName, x.GTIDMode, x.SupportsOracleGTID = "MySQL", st.GTIDMode, strings.HasPrefix(st.GTIDMode, "ON")
	}
	s := st.SemiSync
	x.SemiSyncAvailable, x.SemiSyncMasterEnabled, x.SemiSyncMasterStatus = !s.NoSource && !s.NoReplica, s.SourceEnabled,
		s.SourceActive
	x.SemiSyncReplicaEnabled, x.SemiSyncReplicaStatus = s.ReplicaEnabled, s.ReplicaActive
	x.SemiSyncMasterTimeout, x.SemiSyncMasterWaitForReplicaCount = s.Timeout.D().Milliseconds(), s.WaitCount
	x.SemiSyncMasterClients = s.Clients
}

func (x *Instance) describeReplica(f *assess.Cluster, s *topology.Server) {
	src := s.State.Source()
	if src == nil {
		return
	}
	states := map[topology.Thread]int{topology.ThreadNo: 0, topology.ThreadYes: 1, topology.ThreadConnecting: 2}
	x.MasterKey, x.HasReplicationCredentials, x.ReplicationCredentialsAvailable = keyOf(f.Snapshot.SourceOf(s.Addr)), true,
		true
	x.ReplicationSQLThreadState, x.ReplicationIOThreadState = states[src.SQL], states[src.IO]
	x.ReplicationSQLThreadRuning, x.ReplicationIOThreadRuning = src.SQL == topology.ThreadYes, src.IO == topology.ThreadYes
	x.Slave_SQL_Running, x.Slave_IO_Running = x.ReplicationSQLThreadRuning, x.ReplicationIOThreadRuning
	x.LastSQLError, x.LastIOError, x.HasReplicationFilters = src.SQLError, src.IOError, src.Filters != ""
	x.UsingOracleGTID, x.UsingMariaDBGTID = src.GTID && x.FlavorName == "MySQL", src.GTID && x.FlavorName != "MySQL"
	x.SQLDelay = int(src.Delay.D() / time.Second)
	if x.FlavorName == "MySQL" {
		x.MasterUUID = src.SourceID
	}
	if src.Lag != nil {
		x.SecondsBehindMaster = seconds(src.Lag.D(), true)
		x.ReplicationLagSeconds = seconds(cmp.Or(f.LagOf(s), src.Lag).D(), true)
		x.SlaveLagSeconds = x.ReplicationLagSeconds
	}
	for a := s.Addr; a != f.PrimaryAddr && x.ReplicationDepth < len(f.Snapshot.Servers); x.ReplicationDepth++ {
		a = f.Snapshot.SourceOf(a)
		if a == "" {
			break
		}
	}
}

func (x *Instance) isReplica() bool { return x.ReplicationIOThreadState >= 0 }

func (x *Instance) replicates() bool {
	return x.ReplicationIOThreadRuning && x.ReplicationSQLThreadRuning
}

func (x *Instance) problems(maxLag time.Duration) []string {
	list := []string{}
	switch {
	case !x.IsRecentlyChecked:
		list = append(list, "not_recently_checked")
	case !x.IsLastCheckValid:
		list = append(list, "last_check_invalid")
	case x.isReplica() && !x.replicates():
		list = append(list, "not_replicating")
	case time.Duration(x.ReplicationLagSeconds.Int64-int64(x.SQLDelay))*time.Second > maxLag:
		list = append(list, "replication_lag")
	}
	if x.GtidErrant != "" {
		list = append(list, "errant_gtid")
	}
	return list
}

// ClusterInfo describes a cluster.
type ClusterInfo struct {
	ClusterName, ClusterAlias, ClusterDomain                           string
	CountInstances, HeuristicLag                                       int
	HasAutomatedMasterRecovery, HasAutomatedIntermediateMasterRecovery bool
}
