package doctor

import (
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

var noon = time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)

const second = topology.Duration(time.Second)

// well returns a fleet without problems. It has a MariaDB cluster (main), a MySQL cluster (shop),
// and three nodes, one of which is a witness.
func well() *Facts {
	f := &Facts{TakenAt: noon, Node: "n1", Leader: "n1"}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := Node{Name: name, Version: "1.0", Disk: &Disk{Median: second / 1000},
			Settings: map[string]string{"lease": "a", "clusters.main.policy": "b"},
			Clock:    &Clock{Ahead: time.Second / 10, Uncertainty: time.Second / 100},
			Stores:   []Store{{Name: "east", Agent: "c:8500", Epochs: map[string]uint64{"main": 7}}}}
		n.Raft = Raft{Leader: "n1", Members: []RaftMember{{Name: "n1", Voter: true}, {Name: "n2", Voter: true},
			{Name: "n3", Voter: true}}}
		for _, other := range []string{"n1", "n2", "n3"} {
			if other != name {
				n.Peers = append(n.Peers, Peer{Name: other, Addr: other + ":3031"})
			}
		}
		if name != "n3" {
			vars := func() map[string]string {
				return map[string]string{varHold: "20000", varConnectRetries: "10", varQueryRetries: "0", varInsertDelay: "5",
					varVersion: "5.5.5-10.11.19-MariaDB", varKills: "false", varSync: "3",
					varMonitor: "true", varShunned: "10", varAdmin: "127.0.0.1:6032;/tmp/admin.sock"}
			}
			n.Proxy = &Proxy{Version: "3.0.14-16", Runtime: vars(), Memory: vars(), Disk: vars(),
				Groups: map[int]int{10: 3, 20: 3, 30: 2, 40: 2},
				Online: map[int]int{10: 1, 30: 1}, Users: []User{{"app", 10, true}, {"shop", 30, true}}}
		}
		f.Nodes = append(f.Nodes, n)
	}
	want := Want{ConnectRetry: second, ReplicationUser: "repl", TLS: "off", Sidecars: 3}
	main := Cluster{Name: "main", Readiness: model.Readiness{Level: model.ReadyWithoutLoss,
		PreflightAt: time.Unix(1, 0)}, Writer: "a:3306",
		Epoch: 7, WriterGroup: 10, ReaderGroup: 20,
		Policy: asyncPolicy(), Want: want}
	main.Policy.Durability = policy.SemiSync
	for i, addr := range []topology.Addr{"a:3306", "b:3306", "c:3306"} {
		s := server(addr, uint32(i+1), "mariadb", "10.11.14-MariaDB-log",
			map[string]string{"slave_net_timeout": "60", "slave_parallel_threads": "32", "read_only": "ON"})
		s.Origins = map[string]string{"read_only": "CONFIG"}
		if i == 0 {
			s.Variables["read_only"], s.Origins["read_only"] = "OFF", "SQL"
		} else {
			s.State.Sources = []topology.Source{{Addr: "a:3306", HeartbeatPeriod: second / 2, IO: topology.ThreadYes,
				SQL: topology.ThreadYes, GTID: true}}
			s.Channels = []Channel{{ConnectRetry: second}}
		}
		main.Servers = append(main.Servers, s)
	}
	shop := Cluster{Name: "shop", Readiness: model.Readiness{Level: model.ReadyWithoutLoss,
		PreflightAt: time.Unix(1, 0)}, Writer: "x:3306",
		Epoch: 8, WriterGroup: 30, ReaderGroup: 40,
		Policy: asyncPolicy(), Want: want}
	for i, addr := range []topology.Addr{"x:3306", "y:3306"} {
		s := server(addr, uint32(i+1), "mysql", "8.4.3", map[string]string{"replica_net_timeout": "60",
			"replica_parallel_workers": "32", "replica_preserve_commit_order": "ON",
			"relay_log_recovery": "OFF", "replica_skip_errors": "OFF", "skip_replica_start": "OFF", "enforce_gtid_consistency": "ON", "read_only": "ON",
			"rpl_semi_sync_source_enabled": "OFF", "rpl_semi_sync_replica_enabled": "OFF"})
		s.State.ServerUUID = string(addr)
		s.Plugins = map[string]bool{}
		if i > 0 {
			retries := 86400
			s.State.Sources = []topology.Source{{Addr: "x:3306", HeartbeatPeriod: second / 2, IO: topology.ThreadYes,
				SQL: topology.ThreadYes, GTID: true}}
			s.Channels = []Channel{{ConnectRetry: second, Retries: &retries}}
			s.State.ReadOnly, s.State.SuperReadOnly = true, true
		}
		shop.Servers = append(shop.Servers, s)
	}
	f.Clusters = []Cluster{main, shop}
	return f
}

func server(addr topology.Addr, id uint32, flavor, version string, vars map[string]string) Server {
	for name, value := range map[string]string{"sync_binlog": "1", "innodb_flush_log_at_trx_commit": "1",
		"event_scheduler": "OFF", "slave_exec_mode": "STRICT", "binlog_row_image": "FULL"} {
		vars[name] = value
	}
	return Server{Addr: addr, Variables: vars, Events: []string{}, Clock: &Clock{}, Account: Account{Name: "'remora'@'%'"},
		Replication: []Account{{Name: "'repl'@'%'"}},
		State: &topology.State{Flavor: flavor, Version: version, ServerID: id, ReportedAs: addr, LogBin: true,
			LogReplicaUpdates: true, BinlogFormat: "ROW", GTIDMode: "ON", GTIDStrict: true}}
}

// sick is a problem with the expected finding.
type sick struct {
	check    string
	severity diagnostics.Severity
	where    string
	says     string
	fix      string // the statements of --fix; empty: only an operator can correct it
	spoil    func(f *Facts)
}

func main(i int, do func(*Server)) func(*Facts) {
	return func(f *Facts) { do(&f.Clusters[0].Servers[i]) }
}

func tlsWanted(f *Facts) {
	f.Clusters[1].Want.ReplicationTLS, f.Clusters[1].Want.Files = true, ChannelFiles{CA: "/other.pem"}
}

func shop(i int, do func(*Server)) func(*Facts) {
	return func(f *Facts) { do(&f.Clusters[1].Servers[i]) }
}

func variable(name, value string) func(*Server) {
	return func(s *Server) { s.Variables[name] = value }
}

func unsynced(name, value, origin string) func(*Server) {
	return func(s *Server) {
		s.Variables[name], s.Origins, s.State.MayLoseCommits = value, map[string]string{name: origin}, true
	}
}

func keeping(f *Facts) { f.Clusters[0].KeepsSettings = true }

func withMyISAM(s *Server) {
	s.OtherTables = []model.TableEngine{{Database: "shop", Table: "t", Engine: "MyISAM"}}
}

func proxy(i int, name, value string) func(*Facts) {
	return func(f *Facts) {
		p := f.Nodes[i].Proxy
		p.Runtime[name], p.Memory[name], p.Disk[name] = value, value, value
	}
}

func withPolicy(do func(*policy.Policy)) func(*Facts) {
	return func(f *Facts) {
		for i := range f.Clusters {
			do(&f.Clusters[i].Policy)
		}
	}
}

func all(list ...func(*Facts)) func(*Facts) {
	return func(f *Facts) {
		for _, do := range list {
			do(f)
		}
	}
}

func logIns(l topology.LoginFailures) func(*Facts) {
	return func(f *Facts) { f.Nodes[1].LoginFailures = &l }
}

var number5, number3 = 5, 3

func missing(use Use, privilege string) func(*Server) {
	return func(s *Server) {
		s.Account = Account{Name: s.Account.Name, Missing: map[Use][]string{use: {privilege}},
			Grant: map[Use][]string{use: {"GRANT " + privilege}}}
	}
}

func repaired(name, value string) string {
	return diagnostics.Fix{Proxy: "n1", Settings: []model.Setting{{Name: name, Value: value}}}.String()
}

// asyncPolicy is for servers that do not use semi-sync.
func asyncPolicy() policy.Policy {
	p := policy.Default()
	p.Durability = policy.Async
	return p
}
