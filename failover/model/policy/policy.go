package policy

import (
	"cmp"
	"path"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Policy contains the settings of one cluster. [Default] has safe values. The configuration file
// overrides single values.
type Policy struct {
	Detection Detection    `yaml:"detection" json:"detection"`
	Heartbeat Heartbeat    `yaml:"heartbeat" json:"heartbeat"`
	Failover  FailoverMode `yaml:"failover" json:"failover"`
	// AntiFlap is the time after a recovery in which Remora starts no automatic failover that could
	// lose transactions, and no fourth one, unless an operator acknowledges the recovery.
	AntiFlap   Duration     `yaml:"anti_flap" json:"anti_flap"`
	Servers    []ServerRule `yaml:"servers" json:"servers,omitempty"`
	Queries    Queries      `yaml:"queries" json:"queries,omitzero"`
	DataCenter DataCenter   `yaml:"data_center" json:"data_center"`
	Lag        Lag          `yaml:"lag" json:"lag"`
	Durability Durability   `yaml:"durability" json:"durability"`
	// WaitCount is the number of replicas that must acknowledge a commit, if Durability is semi_sync.
	WaitCount  int            `yaml:"wait_count" json:"wait_count,omitempty"`
	SemiSync   SemiSyncPolicy `yaml:"semi_sync" json:"semi_sync"`
	GTID       GTIDControl    `yaml:"gtid" json:"gtid"`
	Errant     Errant         `yaml:"errant" json:"errant"`
	Rejoin     Rejoin         `yaml:"rejoin" json:"rejoin"`
	Clone      ClonePolicy    `yaml:"clone" json:"clone"`
	Repair     Repair         `yaml:"repair" json:"repair"`
	Switchover Switchover     `yaml:"switchover" json:"switchover"`
	Readers    Readers        `yaml:"readers" json:"readers"`
	Hooks      Hooks          `yaml:"hooks" json:"hooks"`
	// OptionalTables are the tables of the primary that a replica may lack.
	OptionalTables TablePatterns `yaml:"optional_tables,omitempty" json:"optional_tables,omitzero" feature:"optional_tables"`
	// MaxFailoverTime is the expected time without writes above which Remora reports a finding.
	MaxFailoverTime Duration `yaml:"max_failover_time" json:"max_failover_time"`
	// PreflightInterval is the time between two preflights of a failover.
	PreflightInterval Duration `yaml:"preflight_interval" json:"preflight_interval"`
	// Exceptions are the risks that a person has accepted.
	Exceptions []Exception `yaml:"exceptions,omitempty" json:"exceptions,omitzero" feature:"exceptions"`
}

// Duration has the text format of [topology.Duration], such as "250ms".
type Duration = topology.Duration

// Detection specifies how often sidecars probe the servers, and when a server counts as dead.
type Detection struct {
	// Interval is the time between two probes of a server.
	Interval Duration `yaml:"interval" json:"interval"`
	// Timeout is the time limit of one probe.
	Timeout Duration `yaml:"timeout" json:"timeout"`
	// FailureThreshold is the number of consecutive timeouts after which a sidecar considers a
	// server dead.
	FailureThreshold int `yaml:"failure_threshold" json:"failure_threshold"`
	// MaxAge is the age at which a view is ignored.
	MaxAge Duration `yaml:"max_age" json:"max_age"`
	// HeartbeatPeriod is the interval at which an idle source sends replication heartbeats. Remora
	// sets it on the replicas.
	HeartbeatPeriod Duration `yaml:"heartbeat_period" json:"heartbeat_period"`
	// MissedHeartbeats is the number of heartbeat intervals without an event after which a replica's
	// source counts as silent.
	MissedHeartbeats float64 `yaml:"missed_heartbeats" json:"missed_heartbeats"`
}

// Heartbeat specifies how the leader measures whether the primary commits, and how far replicas
// lag.
type Heartbeat struct {
	// Interval is the time between two rows of the heartbeat table. 0: the leader writes nothing.
	Interval Duration `yaml:"interval" json:"interval"`
	// FailoverAfter is how long a primary may confirm no commit before Remora replaces it. A
	// failover that can lose transactions waits at least 30 s. 0: Remora only prints the command.
	FailoverAfter Duration `yaml:"failover_after" json:"failover_after"`
	// LagQuery replaces the heartbeats as the measure of lag. It returns seconds.
	LagQuery string `yaml:"lag_query" json:"lag_query,omitempty"`
}

// FailoverMode is "automatic" or "manual".
type FailoverMode string

// The failover modes.
const (
	Automatic FailoverMode = "automatic"
	Manual    FailoverMode = "manual"
)

// ServerRule sets properties of the servers whose host:port or host matches a shell pattern. If
// several matching rules set the same property, the last one counts.
type ServerRule struct {
	Match string `yaml:"match,omitempty" json:"match,omitempty"`
	// Tag limits the rule to the servers with a tag: `name` or `name=value`. Match is then optional.
	Tag string `yaml:"tag,omitempty" json:"tag,omitempty"`
	// Alias is another name for people and hooks.
	Alias      string    `yaml:"alias,omitempty" json:"alias,omitempty"`
	Promotion  Promotion `yaml:"promotion,omitempty" json:"promotion,omitempty"`
	DataCenter string    `yaml:"data_center,omitempty" json:"data_center,omitempty"`
	Region     string    `yaml:"region,omitempty" json:"region,omitempty"`
	// Weight is the weight of the server as a reader.
	Weight int `yaml:"weight,omitempty" json:"weight,omitempty"`
	// Ignore excludes the server from the cluster. Remora does not probe, route or promote it.
	Ignore bool `yaml:"ignore,omitempty" json:"ignore,omitempty"`
}

// Matches reports whether the rule applies to an address. A rule with a tag applies only after
// [Policy.WithProperties].
func (r ServerRule) Matches(a topology.Addr) bool {
	full, _ := path.Match(r.Match, string(a))
	host, _ := path.Match(r.Match, a.Host())
	isSame := r.Match == string(a) // the brackets of an IPv6 address are no pattern
	return (full || host || isSame) && r.Tag == ""
}

// Promotion specifies whether a server should become the primary. The values are those of
// orchestrator.
type Promotion string

// The promotion rules, best first.
const (
	Must      Promotion = "must"
	Prefer    Promotion = "prefer"
	Neutral   Promotion = "neutral"
	PreferNot Promotion = "prefer_not"
	MustNot   Promotion = "must_not"
)

// Server contains the properties of one server according to all rules.
type Server struct {
	Promotion  Promotion
	DataCenter string
	Region     string
	Alias      string
	Weight     int // 0: each proxy keeps the weight that it has
	Ignore     bool
}

// Server returns the properties of a server.
func (p *Policy) Server(a topology.Addr) Server {
	s := Server{Promotion: Neutral}
	for _, r := range p.Servers {
		if !r.Matches(a) {
			continue
		}
		s.Promotion, s.Alias = cmp.Or(r.Promotion, s.Promotion), cmp.Or(r.Alias, s.Alias)
		s.DataCenter, s.Region = cmp.Or(r.DataCenter, s.DataCenter), cmp.Or(r.Region, s.Region)
		if r.Weight > 0 {
			s.Weight = r.Weight
		}
		s.Ignore = s.Ignore || r.Ignore
	}
	return s
}

// DataCenter specifies whether Remora may promote a server in another data center or region.
type DataCenter struct {
	Cross       Crossing `yaml:"cross" json:"cross"`
	CrossRegion Crossing `yaml:"cross_region" json:"cross_region"`
}

// Crossing specifies whether the primary may move to another data center or region: "allow",
// "last_resort" or "forbid".
type Crossing string

// The values of Crossing.
const (
	Allow      Crossing = "allow"
	LastResort Crossing = "last_resort" // only if there is no other candidate
	Forbid     Crossing = "forbid"
)

// Lag limits the replication lag of a candidate, and says what to do if all candidates exceed it.
type Lag struct {
	Max          Duration `yaml:"max" json:"max"`
	IfAllLagging WhenAll  `yaml:"if_all_lagging" json:"if_all_lagging"`
	// Wait is how long a failover waits for one server before it tries another way.
	Wait Duration `yaml:"wait" json:"wait"`
}

// WhenAll is "wait", "fail" or "promote".
type WhenAll string

// What to do if all candidates lag too much.
const (
	WhenAllWait    WhenAll = "wait"    // wait until the best one has applied its relay log
	WhenAllFail    WhenAll = "fail"    // refuse the failover and change nothing
	WhenAllPromote WhenAll = "promote" // the same as WhenAllWait
)

// Durability is "async" or "semi_sync".
type Durability string

// The values of Durability.
const (
	Async    Durability = "async"
	SemiSync Durability = "semi_sync"
)

// Errant specifies how to treat a candidate with errant transactions: "refuse", "tolerate" or
// "inject".
type Errant string

// How to treat a candidate with errant transactions.
const (
	ErrantRefuse   Errant = "refuse"   // do not promote it
	ErrantTolerate Errant = "tolerate" // promote it
	// ErrantInject does not promote it, and commits empty transactions with the same GTIDs on the
	// primary. Then they are no longer errant. MySQL only.
	ErrantInject Errant = "inject"
)

// GTIDControl specifies how strictly Remora compares the GTID sets of servers before it refuses a
// promotion: "strict", "last_executed" or "declarative". It does not change the findings and the
// expected loss.
type GTIDControl string

// The values of GTIDControl.
const (
	GTIDStrict       GTIDControl = "strict"        // compares all executed and purged transactions
	GTIDLastExecuted GTIDControl = "last_executed" // compares only the last position
	GTIDDeclarative  GTIDControl = "declarative"   // refuses nothing because of GTID sets
)

// Rejoin specifies what to do with an old primary that returns: "auto", "manual" or "clone".
type Rejoin string

// What to do with an old primary that returns. Remora always sets it read-only.
const (
	RejoinAuto   Rejoin = "auto"   // make it a replica; revert only commits that were never acknowledged
	RejoinManual Rejoin = "manual" // wait for an operator
	RejoinClone  Rejoin = "clone"  // make it a replica; replace the data of each server that needs a copy
)

// Switchover contains the time limits of a switchover.
type Switchover struct {
	// Timeout is the longest pause of writes. After it, the switchover is rolled back.
	Timeout Duration `yaml:"timeout" json:"timeout"`
	// CatchUpTimeout is how long a lagging target may take to catch up while clients still write.
	CatchUpTimeout Duration `yaml:"catch_up_timeout" json:"catch_up_timeout"`
	// Throttle lets the proxies slow down writes while the target catches up.
	Throttle bool `yaml:"throttle" json:"throttle"`
	// MaxLag is how long the target may need for its relay log when writes are paused.
	MaxLag Duration `yaml:"max_lag" json:"max_lag"`
	// GracePeriod is how long open transactions may continue. Then Remora ends their sessions.
	GracePeriod Duration `yaml:"grace_period" json:"grace_period"`
}

// Readers specifies which servers get reads.
type Readers struct {
	// MaxLag is the lag above which a replica gets no reads.
	MaxLag Duration    `yaml:"max_lag" json:"max_lag"`
	Writer WriterReads `yaml:"writer" json:"writer"`
}

// WriterReads is "never", "fallback" or "always".
type WriterReads string

// When the writer gets reads too.
const (
	WriterNever    WriterReads = "never"
	WriterFallback WriterReads = "fallback" // only when there is no other reader
	WriterAlways   WriterReads = "always"
)

// Default returns the policy of a cluster without settings in the configuration file.
func Default() Policy {
	d := func(d time.Duration) Duration { return Duration(d) }
	return Policy{
		Detection: Detection{
			Interval: d(250 * time.Millisecond), Timeout: d(500 * time.Millisecond), FailureThreshold: 2,
			MaxAge: d(time.Second), HeartbeatPeriod: d(500 * time.Millisecond), MissedHeartbeats: 2,
		}, Heartbeat: Heartbeat{Interval: d(time.Second), FailoverAfter: d(10 * time.Second)},
		PreflightInterval: d(time.Minute), MaxFailoverTime: d(10 * time.Second),
		Failover: Automatic, AntiFlap: d(10 * time.Minute), DataCenter: DataCenter{Cross: LastResort,
			CrossRegion: Forbid},
		Lag:        Lag{Max: d(10 * time.Second), IfAllLagging: WhenAllWait, Wait: d(time.Minute)},
		Durability: SemiSync, WaitCount: 1,
		SemiSync: SemiSyncPolicy{Manage: true, Timeout: Infinite, Blocked: BlockedWait, DegradeAfter: d(2 * time.Second)},
		GTID:     GTIDStrict, Errant: ErrantRefuse, Rejoin: RejoinAuto,
		Clone: ClonePolicy{Timeout: d(2 * time.Hour)}, Repair: Repair{
			WritableReplica: true, WrongSource: true, Orphans: true, BrokenReplication: true, HeartbeatPeriod: true,
			SaveErrant: true,
			Stopped:    StoppedLeave, Grace: d(time.Minute), ReadOnlyPrimary: ReadOnlyRestarted, Ring: RingLeave,
			Backoff: d(2 * time.Second),
		},
		Switchover: Switchover{Timeout: d(10 * time.Second), MaxLag: d(time.Second), GracePeriod: d(2 * time.Second),
			CatchUpTimeout: d(5 * time.Minute)},
		Readers: Readers{MaxLag: d(30 * time.Second), Writer: WriterFallback},
		Hooks:   Hooks{Timeout: d(10 * time.Second), Retry: d(10 * time.Second)},
	}
}

// ToleratesErrant reports whether errant transactions do not prevent the promotion of a replica.
func (p *Policy) ToleratesErrant() bool {
	return p.Errant == ErrantTolerate || p.GTID == GTIDLastExecuted || p.GTID == GTIDDeclarative
}

// LagLimit is the lag from which a replica is unfit for a promotion or for reads.
func (p *Policy) LagLimit() time.Duration { return min(p.Lag.Max, p.Readers.MaxLag).D() }
