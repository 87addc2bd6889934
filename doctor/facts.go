package doctor

import (
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Facts is the input of [Examine]: everything that a sidecar has collected from nodes and servers.
// The findings have the same order.
type Facts struct {
	IsDirect bool      // no sidecar has collected the facts, so they say nothing about the sidecars
	TakenAt  time.Time // on the clock of Node
	Node     string    // the sidecar that collected the facts
	Leader   string    // empty: unknown
	Nodes    []Node    // all configured nodes; one that did not answer has an Error
	Clusters []Cluster
	// Setups are those of all proxies in service, and Hostgroups those of all clusters, also if
	// Clusters has only one.
	Setups     []NodeSetup
	Hostgroups map[string]topology.Hostgroups
}

// Cluster contains the servers of a cluster and the expected settings.
type Cluster struct {
	Name        string
	Writer      topology.Addr // of the route; empty before the first route
	Epoch       uint64
	Observed    bool // another tool controls the cluster
	WriterGroup int
	ReaderGroup int
	Policy      policy.Policy
	Want        Want
	Servers     []Server
	Readiness   model.Readiness // zero if this node is not the leader
	Paused      *model.Paused   // nil: Remora acts on its own
	OldPassword []topology.Addr // servers that may use an earlier replication password
	Untrusted   []topology.Addr // those of OldPassword to which Remora sends no password
	NotAllowed  []topology.Addr // found through other servers, but excluded by discovery.allow
	// AllowsAll is true if discovery.allow is empty.
	AllowsAll bool
	// KeepsSettings and AwaitsConsent are those of [model.Committed].
	KeepsSettings, AwaitsConsent bool
	// Starts are the records of the servers, as far as the conditions need them.
	Starts model.Records
	// LowWeights is empty if this node is not the leader.
	LowWeights []model.LowWeight

	assessed *assess.Cluster
	risks    []model.Risk
}

// Want contains the settings that Remora's configuration requires on every server of a cluster.
type Want struct {
	ConnectRetry    topology.Duration // time between two attempts of a replica to connect to its source
	ReplicationUser string            // the account of replicas on their source; empty: each keeps its account
	ReplicationTLS  bool              // replicas must encrypt their connections
	Verify          bool              // replicas must verify the certificate of their source
	Files           ChannelFiles      // certificates and keys for that
	TLS             string            // the mode of Remora's own connections
	Sidecars        int               // number of sidecars, which each keep a connection to each server
	Events          bool              // a promotion must enable scheduled events
}

// Server contains the settings of one database server.
type Server struct {
	Addr   topology.Addr
	Error  string          // why nothing is known of it
	Denied bool            // the error is a refused login
	State  *topology.State // only for the assessment
	is     *assess.Server
	// Variables are global variables by their names in lower case. A missing one does not exist on
	// the server.
	Variables map[string]string
	// Origins are the origins of the values of variables, in the words of the server: CONFIG,
	// COMPILED, SQL, DYNAMIC, ….
	Origins   map[string]string
	Persisted map[string]string // MySQL: set by SET PERSIST, for the next start
	Channels  []Channel
	Plugins   map[string]bool // MySQL: active, by name
	Account   Account         // the account of Remora
	// OtherEngines are some tables whose engine is not InnoDB. They are read only where the clone
	// plugin is used; otherwise the list is nil.
	OtherEngines []string
	// These are the fields of [model.ServerSetup]. Unchecked is its Unread.
	Privileged               []model.PrivilegedAccount
	OtherTables              []model.TableEngine
	UnsafeAtStart, Unchecked []string
	MaySetFlushLog           bool
	// Irreversible is read only on a server without a source.
	Irreversible IrreversibleTables
	Programs     diagnostics.StoredPrograms // the same
	// Inventory is read only before a copy to a new server, or before an upgrade.
	Inventory Inventory
	// SessionsRefused is why Remora does not send its password to the server. Logins succeed only
	// until the server asks for it, as it does after a restart.
	SessionsRefused string
	// WithholdPasswords is true if Remora must not send statements with passwords to the server.
	WithholdPasswords bool
	// Replication are the accounts of replication_user, one for each host; nil: not read.
	Replication []Account
	// ReplicationRefused is the reason why the primary refuses a login of replication_user. Empty: it
	// accepts the login, or this was not tested.
	ReplicationRefused string
	// Events are the enabled scheduled events, in the form that ALTER accepts: DEFINER=… EVENT ….
	// Nil: not read.
	Events []string
	Cipher string
	// CertificateUntil is the time when the certificate of the server expires. Zero: there is none,
	// or it could not be read.
	CertificateUntil time.Time
	Clock            *Clock
	// LaggingSequences describe the MariaDB sequences whose next value is already in use.
	LaggingSequences []string
	ReadErrors       []string // sentences about settings that could not be read
}

// Channel contains the settings of a replication channel that are not in [topology.Source].
type Channel struct {
	Name         string
	User         string // its account on the source
	ConnectRetry topology.Duration
	Retries      *int // attempts until the receiver gives up; 0: no limit; nil: not known
	TLS          bool
	Files        ChannelFiles
	Verifies     bool // it verifies the certificate of the source
	HasOtherTLS  bool // it restricts ciphers or versions, or has revocation lists or a directory of authorities
	IsUnstored   bool // the server forgets the account when the receiver stops
	AutoFailover bool // MySQL changes the source automatically if it is unreachable
}

// ChannelFiles are the TLS files of a replica; empty for missing ones.
type ChannelFiles struct{ CA, Cert, Key string }

// String formats them as in Remora's configuration.
func (f ChannelFiles) String() string {
	var named []string
	for _, file := range []struct{ key, name string }{{"ca", f.CA}, {"cert", f.Cert}, {"key", f.Key}} {
		if file.name != "" {
			named = append(named, file.key+": "+file.name)
		}
	}
	return "{" + strings.Join(named, ", ") + "}"
}

// Account is an account on a server.
type Account struct {
	Name string // in the form that GRANT accepts: 'remora'@'%'
	// Missing are the missing privileges, by their use.
	Missing map[Use][]string
	// Executes are the objects on which it has EXECUTE or ALL, such as *.*.
	Executes []string
	// Limit is max_user_connections; 0: none.
	Limit int
	// Grant contains the statements that grant the missing privileges, by their use.
	Grant map[Use][]string
}

// Use is the purpose of privileges.
type Use string

// The uses.
const (
	UseAlways    Use = "always"    // everything else
	UseSave      Use = "rescue"    // saving transactions
	UseRevert    Use = "discard"   // reverting transactions that exist on one server only
	UseHeartbeat Use = "heartbeat" // the heartbeat table
	UseClone     Use = "clone"     // MySQL's CLONE
	UseEvents    Use = "events"    // enabling events on promotion
	UseReplicate Use = "replicate" // replication, for the replication account
)

// Clock is the difference between another clock and that of the sidecar which collected the facts,
// with the maximum error of the measurement.
type Clock struct {
	Ahead       time.Duration `json:"ahead"` // negative if the other clock is behind
	Uncertainty time.Duration `json:"uncertainty"`
}

// Node is what a sidecar reports about itself, its host, and its ProxySQL.
type Node struct {
	Name    string            `json:"name"`
	Error   string            `json:"error,omitempty"` // why nothing is known of it
	Version string            `json:"version,omitempty"`
	Now     time.Time         `json:"now,omitzero"`    // time of the answer
	Took    topology.Duration `json:"took,omitempty"`  // duration of the collection
	Clock   *Clock            `json:"clock,omitempty"` // set by the receiver
	Raft    Raft              `json:"raft"`
	Disk    *Disk             `json:"disk,omitempty"`  // nil: it stores nothing on disk
	Peers   []Peer            `json:"peers,omitempty"` // how this node reaches the others
	// Settings are digests of the parts of the configuration that must be the same on all nodes.
	Settings map[string]string `json:"settings,omitempty"`
	Proxy    *Proxy            `json:"proxy,omitempty"` // nil on a witness
	Stores   []Store           `json:"stores,omitempty"`
	// LoginFailures are the refused logins with the passwords of this node; nil: not tested.
	LoginFailures *topology.LoginFailures `json:"login_failures,omitempty"`
}

// Raft is the state of a node in the Raft group.
type Raft struct {
	State   string       `json:"state,omitempty"`
	Leader  string       `json:"leader,omitempty"`
	Members []RaftMember `json:"members,omitempty"` // as committed
	Halted  string       `json:"halted,omitempty"`
}

// RaftMember is a committed member.
type RaftMember struct {
	Name  string `json:"name"`
	Addr  string `json:"addr,omitempty"`
	Voter bool   `json:"voter,omitempty"`
}

// Disk is the time for a small synchronous write in data_dir.
type Disk struct {
	Median topology.Duration `json:"median"`
	Worst  topology.Duration `json:"worst"`
	Error  string            `json:"error,omitempty"`
}

// Peer is the result of a test connection from one node to the Raft port of another one.
type Peer struct {
	Name  string `json:"name"`
	Addr  string `json:"addr"`
	Error string `json:"error,omitempty"`
}

// Proxy contains the settings of a ProxySQL.
type Proxy struct {
	Error      string `json:"error,omitempty"`       // why nothing is known of it
	LoginError string `json:"login_error,omitempty"` // why new logins fail; the open connection still works
	Version    string `json:"version,omitempty"`
	// Runtime, Memory and Disk are the values of [Variables] in the three layers of ProxySQL.
	Runtime        map[string]string       `json:"runtime,omitempty"`
	Memory         map[string]string       `json:"memory,omitempty"`
	Disk           map[string]string       `json:"disk,omitempty"`
	HostgroupRules []HostgroupRule         `json:"hostgroup_rules,omitempty"`
	Peers          int                     `json:"peers,omitempty"`   // rows of proxysql_servers
	Groups         map[int]int             `json:"groups,omitempty"`  // servers by hostgroup, in runtime
	Servers        map[topology.Addr][]int `json:"servers,omitempty"` // the hostgroups that use each server
	// Pools has the highest max_connections of a server in each hostgroup.
	Pools map[int]int `json:"pools,omitempty"`
	// OpenFiles is the limit of the process for open files; 0: unknown.
	OpenFiles int `json:"open_files,omitempty"`
	// Online is max_num_online_servers by hostgroup, in runtime. Nil: this version of ProxySQL does
	// not have it.
	Online map[int]int `json:"online"`
	Users  []User      `json:"users,omitempty"`
	// RuleUsers has the users whose statements a query rule can send to each hostgroup.
	RuleUsers map[int][]string `json:"rule_users,omitempty"`
	// UsesInsertIDs is true if a statement has used LAST_INSERT_ID() or a similar word.
	UsesInsertIDs bool `json:"uses_insert_ids,omitempty"`
	// StateUse is what Remora's query rules have counted, by user.
	StateUse map[string]diagnostics.StateUse `json:"state_use,omitempty"`
	// StatelessUsers is the key proxysql.stateless_users. WhyInsertsStay is why their sessions keep
	// their connection after an INSERT nevertheless.
	StatelessUsers []string `json:"stateless_users,omitempty"`
	WhyInsertsStay string   `json:"why_inserts_stay,omitempty"`
	// RetryingRules has the first query rule with retries that can reach each hostgroup.
	RetryingRules map[int]int `json:"retrying_rules,omitempty"`
	// TimeLimits are the settings after which the proxy sends KILL.
	TimeLimits topology.TimeLimits `json:"time_limits,omitzero"`
	// DefaultPasswords are the variables that contain a default password.
	DefaultPasswords []string `json:"default_passwords,omitempty"`
	// WhyNoLoad is the reason why Remora cannot set the variables that it requires.
	WhyNoLoad string `json:"why_no_load,omitempty"`
	// servers that refuse the login of the monitor, with the error
	MonitorLoginErrors []string `json:"monitor_login_errors,omitempty"`
}

// HostgroupRule is a row that makes ProxySQL itself move servers between hostgroups.
type HostgroupRule struct {
	Table  string `json:"table"`
	Groups []int  `json:"groups"`
}

// User is the account of an application in ProxySQL.
type User struct {
	Name       string `json:"name"`
	Group      int    `json:"group"`
	Persistent bool   `json:"persistent"` // a transaction stays in its hostgroup
}

// Store is the result of a test connection from a node to Consul.
type Store struct {
	Name  string `json:"name"`
	Agent string `json:"agent"`
	Error string `json:"error,omitempty"`
	// Denied is true if the error is a missing permission.
	Denied bool `json:"denied,omitempty"`
	// Epochs are the epochs of the stored documents, by cluster.
	Epochs map[string]uint64 `json:"epochs,omitempty"`
}

// Primary reports whether the server is the routed writer.
func (c *Cluster) primary(s *Server) bool { return s.Addr == c.Writer }

// writer returns the routed writer; nil if it is unknown or was not read.
func (c *Cluster) writer() *Server {
	return xslices.FindPointer(c.Servers, func(s *Server) bool { return c.primary(s) && s.read() })
}

// read reports whether the state of the server was read.
func (s *Server) read() bool { return s.Error == "" && s.is.WasRead() }

// mariadb selects the names of variables and the statements that the doctor prints.
func (s *Server) mariadb() bool { return s.is.Product == "mariadb" }

// either returns the first of the variables that exists on the server.
func (s *Server) either(names ...string) (name, value string, ok bool) {
	for _, n := range names {
		if v, has := s.Variables[n]; has {
			return n, v, true
		}
	}
	return "", "", false
}

// assess sets the assessment of each server. The doctor also examines ignored servers.
func (c *Cluster) assess() *assess.Cluster {
	input := model.Input{Policy: c.Policy, Snapshot: topology.Snapshot{Route: topology.Route{Writer: c.Writer}}}
	input.Policy.Servers = nil
	for _, s := range c.Servers {
		input.Snapshot.Servers = append(input.Snapshot.Servers, topology.Server{Addr: s.Addr, State: s.State,
			Reach: topology.Up})
	}
	assessed := assess.Of(&input)
	for n := range c.Servers {
		c.Servers[n].is = assessed.Server(c.Servers[n].Addr)
	}
	return assessed
}

// spelled returns the old name, which MariaDB still uses, or the new one of MySQL since 8.0.26.
func (s *Server) spelled(old, renamed string) string {
	if s.mariadb() || !s.since("8.0.26") {
		return old
	}
	return renamed
}
