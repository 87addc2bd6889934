package config

import (
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/process"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/proxysql"
)

// Config is the configuration of a sidecar. The file is the same on every node, except for `node`
// and the settings of the local host.
type Config struct {
	File string `yaml:"-"` // path of the file; "": none
	// Invalid is the error in the file, if this is the last valid configuration instead.
	Invalid error `yaml:"-"`
	// Pod is the value of [PodVariable].
	Pod topology.Pod `yaml:"-"`
	// text is the content of the file without comments.
	text []byte
	// latest is shared by all copies, see [Config.Current].
	latest *atomic.Pointer[Config]
	trust  *trust

	Node string `yaml:"node"`
	Role Role   `yaml:"role"`
	// DataDir is "" if the file says [InMemory].
	DataDir string `yaml:"data_dir"`
	// Nodes contains at least this node, unless it is an agent. Without Join, these nodes start a new
	// fleet when all of them are empty.
	Nodes []Node `yaml:"nodes,omitempty"`
	// Join are API addresses (host:port) of voters of an existing fleet.
	Join  []string `yaml:"join,omitempty"`
	Agent Agent    `yaml:"agent"`
	// Secret or TLS authenticates the sidecars to each other. One of them is required if a listener
	// accepts connections from other hosts.
	Secret    Secret       `yaml:"secret"`
	TLS       access.Files `yaml:"tls"`
	AcceptOld AcceptOld    `yaml:"accept_old,omitempty"`
	API       API          `yaml:"api"`
	Metrics   Metrics      `yaml:"metrics"`
	Raft      Raft         `yaml:"raft"`
	Lease     Lease        `yaml:"lease"`
	MySQL     MySQL        `yaml:"mysql"`
	// Discovery limits which servers Remora contacts because other servers name them.
	Discovery Discovery `yaml:"discovery"`
	Sharding  Sharding  `yaml:"sharding"`
	ProxySQL  ProxySQL  `yaml:"proxysql"`
	Log       Log       `yaml:"log"`
	Stores    `yaml:",inline"`
	Webhooks  []Webhook `yaml:"webhooks,omitempty"`
	// Sites are the fleets of other sites by name. Clusters refer to them in upstream.site.
	Sites map[string]Site `yaml:"sites,omitempty"`
	// Commands are command lines for /bin/sh by name. Policies refer to them as hooks or clone
	// commands.
	Commands map[string]string `yaml:"commands,omitempty"`
	// Policy, Mode and Clusters initialise a new fleet. Afterwards `remora config apply` changes them.
	Policy policy.Policy `yaml:"policy"` // defaults for all clusters
	// Mode applies to new clusters. The ledger stores the current mode of a cluster.
	Mode     Mode               `yaml:"mode"`
	Clusters map[string]Cluster `yaml:"clusters"`
}

// InMemory is the value of data_dir with which a sidecar stores nothing. It is only for tests.
const InMemory = ":memory:"

// Mode describes what Remora does with a new cluster.
type Mode = policy.Mode

// The modes.
const (
	Manage  = policy.Manage
	Observe = policy.Observe
)

// Node is a node of the fleet, with the addresses at which the others reach it.
type Node struct {
	Name string `yaml:"name"`
	Raft string `yaml:"raft"` // host:port of its Raft listener
	API  string `yaml:"api"`  // host:port of its HTTP listener
	// Witness is true if the node has no ProxySQL. It only votes and observes.
	Witness bool `yaml:"witness"`
}

// API configures the HTTP listener.
type API struct {
	Listen string `yaml:"listen"` // default: the node's own `api`
	Token  Secret `yaml:"token"`  // gives administrator permissions
	// RoleTokens are valid from the first start, so that nobody has to run `remora token create`.
	RoleTokens RoleTokens `yaml:"role_tokens"`
	// Hosts are further host names of the API, such as that of a load balancer.
	Hosts []string `yaml:"hosts,omitempty"`
	// Orchestrator is "off", "read_only" or "read_write". It serves orchestrator's API below /api.
	Orchestrator string     `yaml:"orchestrator"`
	ProxyLogin   ProxyLogin `yaml:"proxy_login,omitempty"`
}

// Metrics configures the metrics for Prometheus.
type Metrics struct {
	Servers bool `yaml:"servers"` // also send metrics of each database server
}

// Raft configures the Raft protocol.
type Raft struct {
	Listen string `yaml:"listen"` // default: the node's own `raft`
	// ElectionTimeout is how long a follower waits for its leader, and a leader for a majority.
	ElectionTimeout topology.Duration `yaml:"election_timeout"`
}

// Lease configures the leases with which the leader permits sidecars to route writes.
type Lease struct {
	ReportInterval topology.Duration `yaml:"report_interval"` // interval between the reports of a sidecar
	TTL            topology.Duration `yaml:"ttl"`             // how long the leader or the servers permit a sidecar to route
	FenceTime      topology.Duration `yaml:"fence_time"`      // time limit for fencing
	// File contains the lease for `remora watchdog`; "": not written.
	File string `yaml:"file"`
}

// MySQL configures the connections to the database servers, and the replication.
type MySQL struct {
	User                string `yaml:"user"`
	Password            Secret `yaml:"password"`
	ReplicationUser     string `yaml:"replication_user"`
	ReplicationPassword Secret `yaml:"replication_password"`
	// Accounts replace the four values above for the clusters that name them.
	Accounts map[string]Account `yaml:"accounts,omitempty"`
	TLS      session.TLS        `yaml:"tls"`
	// PublicKeys is a PEM file with the keys of servers that may receive the password.
	PublicKeys string `yaml:"public_keys"`
	// ReplicationTLS is "off", "on" or "verify". It is the least protection of a new channel.
	ReplicationTLS      string                      `yaml:"replication_tls"`
	ReplicationTLSFiles session.ReplicationTLSFiles `yaml:"replication_tls_files"`
	KeepSessionsOf      []string                    `yaml:"keep_sessions_of"` // users whose sessions Remora never kills
	// EnableEvents enables all scheduled events on a new primary if Remora does not know which ones
	// ran on the old one.
	EnableEvents bool `yaml:"enable_events"`
}

// Account contains the two database accounts of a cluster.
type Account struct {
	User                string `yaml:"user"`
	Password            Secret `yaml:"password"`
	ReplicationUser     string `yaml:"replication_user"`
	ReplicationPassword Secret `yaml:"replication_password"`
}

// For returns the settings with the accounts of a name. An empty or unknown name selects the
// default accounts.
func (c *MySQL) For(account string) *MySQL {
	own := *c
	if a, ok := c.Accounts[account]; ok {
		own.User, own.Password, own.ReplicationUser, own.ReplicationPassword = a.User, a.Password, a.ReplicationUser,
			a.ReplicationPassword
	}
	return &own
}

// CheckReplicationAccount returns an error if the replicas of a flavor would refuse the account.
// The file does not name the flavor, so its validation uses the higher limits of MariaDB.
func (c *MySQL) CheckReplicationAccount(isMariaDB bool) error {
	password, _ := c.ReplicationPassword.Read() // the validation reports this error
	return session.CheckAccount(isMariaDB, c.ReplicationUser, password)
}

// Adapter returns the configuration of package mysql without the trusted keys, see [Config.Login].
func (c *MySQL) Adapter(d policy.Detection, lists func(topology.Addr) bool) (*session.Config, error) {
	password, err := c.Password.Read()
	if err != nil {
		return nil, fmt.Errorf("mysql.password: %w", err)
	}
	replication, err := c.ReplicationPassword.Read()
	if err != nil {
		return nil, fmt.Errorf("mysql.replication_password: %w", err)
	}
	cfg := session.Config{
		User: c.User, Password: password, ReplicationUser: c.ReplicationUser, ReplicationPassword: replication,
		TLS: c.TLS, PublicKeys: c.PublicKeys, ReplicationTLS: c.ReplicationTLS, ReplicationTLSFiles: c.ReplicationTLSFiles,
		KeepSessionsOf: c.KeepSessionsOf,
		EnableEvents:   c.EnableEvents, Lists: lists,
		HeartbeatPeriod: d.HeartbeatPeriod, ProbeTimeout: d.Timeout,
	}
	return cfg.Complete(), nil
}

// Discovery limits which servers Remora contacts because another server named them.
type Discovery struct {
	// Allow contains networks, and shell patterns of host or host:port. Empty: every server.
	Allow []string `yaml:"allow,omitempty"`
}

// ProxySQL configures the connection to the admin interface of this node's ProxySQL.
type ProxySQL struct {
	Admin    string            `yaml:"admin"`
	User     string            `yaml:"user"`
	Password Secret            `yaml:"password"`
	Timeout  topology.Duration `yaml:"timeout"`
	TLS      TLS               `yaml:"tls"`
	// QueryRule keeps the query rules that count the statements which are not stateless.
	QueryRule bool `yaml:"query_rule"`
	// StatelessUsers are the users whose statements read nothing that an earlier one has left, outside
	// of a transaction.
	StatelessUsers []string `yaml:"stateless_users,omitempty"`
	// DrainTime is how long the proxy still routes writes after /health/ready has begun to fail
	// because the node leaves. Load balancers and clients need this time to move.
	DrainTime topology.Duration `yaml:"drain_time"`
	// Fencing contains methods to fence ProxySQL when its admin interface does not answer. Remora
	// tries them in this order. Without any, a failover waits.
	Fencing []Cutoff `yaml:"fencing,omitempty"`
	// Compare declares how the users and the rules of this proxy may differ from those of the others.
	Compare proxysql.Declared `yaml:"compare"`
}

// IsPrivate reports whether other hosts cannot read the connection to the admin interface.
func (p *ProxySQL) IsPrivate() bool {
	return p.IsLocal() || p.TLS.Mode == session.TLSRequired || p.TLS.Mode == session.TLSVerify
}

// Rules returns the choices for Remora's query rules.
func (p *ProxySQL) Rules() proxysql.Rules {
	return proxysql.Rules{CountsStatements: p.QueryRule, StatelessUsers: p.StatelessUsers}
}

// TLS specifies how to encrypt a connection in the MySQL protocol.
type TLS = session.TLS

// Adapter returns the configuration of the connection to the admin interface. It reads the password
// and the TLS files.
func (p *ProxySQL) Adapter() (c proxysql.Config, err error) {
	c = proxysql.Config{Addr: p.Admin, User: p.User, Timeout: p.Timeout.D()}
	if p.IsLocal() {
		c.OpenFiles = func() int { return process.OpenFilesLimit("proxysql") }
	}
	c.Password, err = p.Password.Read()
	if err != nil {
		return c, fmt.Errorf("proxysql.password: %w", err)
	}
	c.TLS, _, err = p.TLS.For(topology.Addr(p.Admin))
	if err != nil {
		return c, fmt.Errorf("proxysql.tls: %w", err)
	}
	return c, nil
}

// Log configures the log output.
type Log struct {
	Level  string `yaml:"level"`  // debug, info, warn or error
	Format string `yaml:"format"` // text or json
}

// Cluster is one replication cluster.
type Cluster = policy.Cluster

// Default returns the values of all keys that the file does not contain.
func Default() Config {
	ms := func(n int) topology.Duration { return topology.Duration(time.Duration(n) * time.Millisecond) }
	servers := session.DefaultConfig()
	return Config{
		API:     API{Orchestrator: OrchestratorOff},
		Metrics: Metrics{Servers: true}, Raft: Raft{ElectionTimeout: ms(300)},
		Lease: Lease{ReportInterval: ms(200), TTL: ms(2000), FenceTime: ms(500)}, MySQL: MySQL{
			User: "remora", TLS: servers.TLS, ReplicationTLS: servers.ReplicationTLS,
		},
		Sharding: Sharding{MinServers: 100, PrimaryObservers: 3, ReplicaObservers: 1,
			ReadInterval: topology.Duration(5 * time.Second)},
		ProxySQL: ProxySQL{User: "admin", Timeout: topology.Duration(proxysql.DefaultTimeout), QueryRule: true,
			DrainTime: ms(10_000),
			TLS:       session.TLS{Mode: session.TLSOff}},
		Log:    Log{Level: "info", Format: "text"},
		Policy: policy.Default(), Mode: Manage, Role: RoleVoter,
		Agent: Agent{ConfirmFor: topology.Duration(time.Hour), LeaveOnStop: true, LeaveTimeout: ms(15_000)},
	}
}

// Self returns the entry of this node in Nodes.
func (c *Config) Self() Node {
	n, _ := c.Member(c.Node)
	return n
}

// Member returns the entry of a node. ok is false if there is none.
func (c *Config) Member(name string) (Node, bool) {
	return xslices.Find(c.Nodes, func(n Node) bool { return n.Name == name })
}

// NodeNames returns the names of the nodes in the file.
func (c *Config) NodeNames() []string {
	return xslices.Map(c.Nodes, func(n Node) string { return n.Name })
}

// Level implements [slog.Leveler]. A reload changes the level.
func (c *Config) Level() (level slog.Level) {
	_ = level.UnmarshalText([]byte(c.Current().Log.Level)) // validate has checked it
	return level
}

// Logger returns a logger with the configured level and format.
func (c *Config) Logger(w io.Writer) *slog.Logger {
	c.EnableReload()
	opt := &slog.HandlerOptions{Level: c}
	if c.Log.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, opt))
	}
	return slog.New(slog.NewTextHandler(w, opt))
}
