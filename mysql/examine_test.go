package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// ward contains the servers that the doctor examines. The first one is the primary.
type ward struct {
	*Servers
	top *lab.Topology
}

func newWard(t *testing.T) ward {
	t.Helper()
	top := startUnused(t, lab.Spec{Servers: 2}) // the doctor reads where variables were set
	s := servers(t, testConfig())
	return ward{s, top}
}

// examine runs the checks with a strict policy. The certificates of some servers count as expired.
func (w ward) examine(t *testing.T, expired ...string) diagnostics.Report {
	t.Helper()
	c := doctor.Cluster{Name: "main", Writer: addr(w.top.Primary()), Epoch: 1, Policy: policy.Default(),
		Want: doctor.Want{ReplicationUser: "repl", ConnectRetry: topology.Duration(time.Second), Sidecars: 3}}
	c.Policy.Durability = policy.SemiSync
	for _, s := range w.top.Servers {
		found := w.Examine(testContext(t), addr(s))
		if slices.Contains(expired, s.Addr) {
			found.Cipher, found.CertificateUntil = "any", time.Now()
		}
		c.Servers = append(c.Servers, found)
	}
	return doctor.Examine(&doctor.Facts{TakenAt: time.Now(), Node: "n1", Leader: "n1", Clusters: []doctor.Cluster{c}})
}

// finds returns the finding of a check for a server; nil if there is none.
func finds(r diagnostics.Report, check string, s *lab.Server) *diagnostics.Finding {
	i := slices.IndexFunc(r.Findings, func(f diagnostics.Finding) bool { return f.Check == check && f.Location == s.Addr })
	if i < 0 {
		return nil
	}
	return &r.Findings[i]
}

// ailment is a wrong setting of a server.
type ailment struct {
	check   string
	replica bool     // on the replica, otherwise on the primary
	mariadb []string // statements that cause the problem; none: impossible on this flavor
	mysql   []string
	says    string
	fixed   bool // --fix corrects it
}

func (a ailment) spoil(f lab.Flavor) []string {
	if f == lab.MySQL {
		return a.mysql
	}
	return a.mariadb
}

func both(statements ...string) (mariadb, mysql []string) { return statements, statements }

// follow runs the statements of an advice in the given place. After that, all servers must
// replicate, and no replica may have errant transactions.
func (w ward) follow(t *testing.T, a diagnostics.Advice) {
	t.Helper()
	i := slices.IndexFunc(w.top.Servers, func(s *lab.Server) bool { return s.Addr == a.Target })
	if i < 0 {
		t.Fatalf("no server %q to run %s on", a.Target, a)
	}
	must(t, w.top.Servers[i].Exec(testContext(t), a.Statements...))
	must(t, w.top.Primary().Exec(testContext(t), "INSERT INTO lab.writes SELECT 1, COALESCE(MAX(seq), 0) + 1"+
		" FROM lab.writes"))
	must(t, w.top.CaughtUp(testContext(t)))
	primary := look(t, w.top.Primary())
	for _, s := range w.top.Replicas() {
		must(t, s.Replicating(testContext(t)))
		if extra := look(t, s).Executed.Subtract(primary.Received()); !extra.Empty() {
			t.Fatalf("after %s on %s, %s has transactions of its own: %s", a, a.Target, s.Name, extra)
		}
	}
}

// The doctor must find each problem on a real server. Its advice must solve the problem and cause
// no other one.
func TestTheDoctorSeesWhatIsSetBadly(t *testing.T) {
	w := newWard(t)
	w.onlyWhatTheTableAllows(t)
	first := w.examine(t)
	for _, f := range first.Findings {
		if f.Severity == diagnostics.Error || f.Severity == diagnostics.Unknown {
			t.Errorf("before anything was spoiled: %+v", f)
		}
	}
	like := func(check string, replica, fixed bool, says string, statements ...string) ailment {
		a := ailment{check: check, replica: replica, fixed: fixed, says: says}
		a.mariadb, a.mysql = both(statements...)
		return a
	}
	unlogged := []string{"SET SESSION sql_log_bin=0"}
	if lab.DefaultFlavor() == lab.MySQL {
		unlogged = append(unlogged, "SET GLOBAL super_read_only=OFF")
	}
	unlogged = slices.Clip(unlogged)
	ailments := []ailment{
		like("durability", true, true, "sync_binlog is 0", "SET GLOBAL sync_binlog=0"),
		{check: "net_timeout", replica: true, fixed: true, says: "3600",
			mariadb: []string{"SET GLOBAL slave_net_timeout=3600"}, mysql: []string{"SET GLOBAL replica_net_timeout=3600"}},
		like("table_engine", false, false, "lab.plain uses MyISAM", "CREATE TABLE lab.plain (id INT) ENGINE=MyISAM"),
		like("binlog_format", false, false, "STATEMENT", "SET GLOBAL binlog_format='STATEMENT'"),
		{check: "skipped_errors", replica: true, says: "IDEMPOTENT",
			mariadb: []string{"SET GLOBAL slave_exec_mode='IDEMPOTENT'"},
			mysql:   []string{"SET GLOBAL replica_exec_mode='IDEMPOTENT'"}},
		{check: "event_scheduler", replica: true, says: "ON on the primary",
			mysql: []string{"SET GLOBAL event_scheduler=OFF"}},
		{check: "gtid", says: "gtid_strict_mode is off", mariadb: []string{"SET GLOBAL gtid_strict_mode=OFF"}},
		{check: "read_only_at_boot", replica: true, fixed: true, says: "because `read_only = OFF` is persisted",
			mysql: []string{"SET PERSIST_ONLY read_only='OFF'"}},
		{check: "read_only_at_boot", says: "`read_only = ON` is persisted",
			mysql: []string{"SET PERSIST_ONLY read_only='ON'"}},
		{check: "super_read_only", replica: true, fixed: true, says: "but super_read_only is OFF",
			mysql: []string{"SET GLOBAL super_read_only=OFF"}},
		{check: "appliers", replica: true, fixed: true, says: "OFF, so the 4 applier threads",
			mysql: []string{"STOP REPLICA SQL_THREAD", "SET GLOBAL replica_parallel_workers=4",
				"SET GLOBAL replica_preserve_commit_order=OFF", "START REPLICA SQL_THREAD"}},
		{check: "channel_retry", replica: true, says: "retry interval is 1m0s",
			mariadb: []string{"STOP SLAVE", "CHANGE MASTER TO MASTER_CONNECT_RETRY=60", "START SLAVE"},
			mysql:   []string{"STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_CONNECT_RETRY=60", "START REPLICA"}},
		{check: "channel_retry", replica: true, says: "after 10 failed attempts",
			mysql: []string{"STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=10",
				"START REPLICA"}},
		{check: "channel_failover", replica: true, says: "can change its source automatically",
			mysql: []string{"STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER=1", "START REPLICA"}},
		{check: "semi_sync_plugin", replica: true, says: "the semi-sync source plugin is not installed",
			mysql: []string{"SET GLOBAL super_read_only=OFF", "UNINSTALL PLUGIN rpl_semi_sync_source",
				"SET GLOBAL super_read_only=ON"}},
		{check: "channel_heartbeat", replica: true, says: "heartbeats are disabled", mysql: []string{"STOP REPLICA",
			"CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD=0", "START REPLICA"},
			mariadb: []string{"STOP SLAVE", "CHANGE MASTER TO MASTER_HEARTBEAT_PERIOD=0", "START SLAVE"}},
		like("account_limits", false, false, "is 3 for Remora's account, but Remora needs up to 7",
			"ALTER USER remora@'%' WITH MAX_USER_CONNECTIONS 3"),
		like("privileges", false, false, "is missing PROCESS", "REVOKE PROCESS ON *.* FROM remora@'%'"),
		like("replication_account", false, false, "is missing REPLICATION SLAVE",
			"REVOKE REPLICATION SLAVE ON *.* FROM repl@'%'"),
		like("privileges", true, false, "is missing RELOAD", append(unlogged, "REVOKE RELOAD ON *.* FROM remora@'%'")...),
		like("privileges", false, false, "is missing TRIGGER", "REVOKE TRIGGER ON *.* FROM remora@'%'"),
		like("event_scheduler", true, false, "events are enabled",
			append(unlogged, "GRANT EVENT ON *.* TO remora@'%'", "CREATE EVENT lab.hourly ON SCHEDULE EVERY 1 HOUR DO DO 1",
				"SET GLOBAL event_scheduler=ON")...),
		{check: "appliers", replica: true, fixed: true, says: "1 transaction at a time", mariadb: []string{"DO 0"}},
		like("tls", true, false, "valid only until", "DO 0"),
		like("server_id", true, false, "same server_id as "+w.top.Primary().Addr,
			fmt.Sprintf("SET GLOBAL server_id=%d", w.top.Primary().ServerID)),
	}
	followed := map[diagnostics.Remedy]bool{}
	for _, a := range ailments {
		on := w.top.Primary()
		if a.replica {
			on = w.top.Replicas()[0]
		}
		statements := a.spoil(on.Flavor())
		if statements == nil {
			continue
		}
		t.Run(a.check+" "+statements[len(statements)-1], func(t *testing.T) {
			// Other statements will use the same connection.
			must(t, on.Exec(testContext(t), append(slices.Clip(statements), "SET SESSION sql_log_bin=1")...))
			// servers whose certificates count as expired, because the test cannot create such
			// certificates
			var expired []string
			if a.check == "tls" {
				expired = []string{on.Addr}
			}
			found := saying(w.examine(t, expired...), a.check, a.says, on)
			if found == nil || found.Reason == "" || found.Advice.IsZero() {
				t.Fatalf("%s: %+v, want %q", a.check, found, a.says)
			}
			t.Logf("%s %s: %s\n%s\nadvice for %s %s: %s", found.Severity, found.Location, found.Message, found.Reason,
				found.Advice.Place, found.Advice.Target, found.Advice)
			if (found.Fix != nil) != a.fixed {
				t.Fatalf("its fix is %v", found.Fix)
			}
			if a.fixed && !found.Fix.RestartsApplier { // for that, see TestTemporaryChangesSurviveTheLeader
				must(t, w.Do(testContext(t), stepOf(*found.Fix)))
				if still := finds(w.examine(t), a.check, on); still != nil {
					t.Errorf("after its fix: %+v", still)
				}
				must(t, on.Exec(testContext(t), statements...))
			}
			if len(found.Advice.Statements) == 0 {
				return
			}
			w.follow(t, found.Advice)
			followed[found.Advice.Remedy] = true
			if still := saying(w.examine(t), a.check, a.says, on); still != nil {
				t.Errorf("after its advice: %+v", still)
			}
		})
	}
	for _, r := range diagnostics.ServerRemedies() {
		isBuiltIn := r == diagnostics.InstallPlugin && lab.DefaultFlavor() == lab.MariaDB
		needsProxy := r == diagnostics.RevokePrivileges // see TestEachConditionIsKeptOrChecked in test/fleet
		needsRestart := r == diagnostics.StartReadOnly  // see TestOneCommandAdoptsAClusterWithTheDefaultsOfItsPackages there
		if !followed[r] && !isBuiltIn && !needsProxy && !needsRestart {
			t.Errorf("no test follows the advice to %s", r)
		}
	}
}

// saying returns the finding of a check for a server that contains certain words; nil if there is
// none.
func saying(r diagnostics.Report, check, words string, s *lab.Server) *diagnostics.Finding {
	i := slices.IndexFunc(r.Findings, func(f diagnostics.Finding) bool {
		return f.Check == check && f.Location == s.Addr && strings.Contains(f.Message, words)
	})
	if i < 0 {
		return nil
	}
	return &r.Findings[i]
}

// onlyWhatTheTableAllows checks that fixes outside of the doctor's table are never sent, and that
// each statement needs the confirmation that this node is still the leader.
func (w ward) onlyWhatTheTableAllows(t *testing.T) {
	on := w.top.Primary()
	before := w.Examine(testContext(t), addr(on)).Variables
	for _, set := range []model.Setting{
		{Method: model.SetGlobal, Name: "sync_binlog", Value: "0"},
		{Method: model.SetGlobal, Name: "read_only", Value: "ON"},
		{Method: model.SetGlobal, Name: "innodb_flush_log_at_trx_commit", Value: "2"},
		{Method: model.SetGlobal, Name: "sync_binlog", Value: "1; STOP SLAVE"},
	} {
		if err := w.Do(testContext(t),
			stepOf(diagnostics.Fix{Server: addr(on), Settings: []model.Setting{set}})); err == nil ||
			!strings.Contains(err.Error(), "nothing was sent") {
			t.Errorf("%s: %v", set.Statement(), err)
		}
	}
	must(t, on.Exec(testContext(t), "SET GLOBAL sync_binlog=7"))
	w.Confirm = func(context.Context) error { return errors.New("another one leads") }
	fix := diagnostics.Fix{Server: addr(on),
		Settings: []model.Setting{{Method: model.SetGlobal, Name: "sync_binlog",
			Value: "1"}}}
	if err := w.Do(testContext(t), stepOf(fix)); err == nil || !strings.Contains(err.Error(), "another one leads") {
		t.Errorf("without a quorum: %v", err)
	}
	w.Confirm = nil
	after := w.Examine(testContext(t), addr(on)).Variables
	before["sync_binlog"] = "7"
	if fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("it was\n%v\nand is\n%v", before, after)
	}
	must(t, w.Do(testContext(t), stepOf(fix)))
}

// If a server is down, does not respond, or sends invalid answers, the report must contain that
// within the time limit.
func TestAServerThatCannotBeExaminedIsReported(t *testing.T) {
	on := alone(t, lab.ServerOptions{})
	s := servers(t, testConfig())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write([]byte("HTTP/1.0 400 Bad Request\r\n\r\n"))
			_ = conn.Close()
		}
	}()
	t.Cleanup(func() { _ = l.Close(); <-ended })
	must(t, on.Freeze())
	for what, where := range map[string]topology.Addr{"nobody listens": "127.0.0.1:1", "it is frozen": addr(on),
		"it talks nonsense": topology.Addr(l.Addr().String())} {
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		began := time.Now()
		found := s.Examine(ctx, where)
		cancel()
		suite.Within(t, what, time.Since(began), 10*time.Second)
		if found.Error == "" || found.State != nil {
			t.Errorf("%s: %+v", what, found)
		}
		r := doctor.Examine(&doctor.Facts{Clusters: []doctor.Cluster{{Name: "main", Servers: []doctor.Server{found}}}})
		if i := slices.IndexFunc(r.Findings,
			func(f diagnostics.Finding) bool { return f.Check == "server_unreadable" }); i < 0 ||
			r.Findings[i].Severity != diagnostics.Unknown {
			t.Errorf("%s: %+v", what, r.Findings)
		}
		t.Logf("%s: %s", what, found.Error)
	}
	must(t, on.Thaw())
}

func stepOf(fix diagnostics.Fix) model.Step {
	return model.Step{Kind: model.SetVariables, Target: fix.Server, Settings: fix.Settings}
}
