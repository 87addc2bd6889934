package dialect

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

// release is a version of MySQL as a number: 80022 for 8.0.22.
type release int

const (
	never       release = 1 << 30
	first80     release = 80011 // the first stable release
	last81      release = 80199
	first82     release = 80200
	newestKnown release = 90799
)

// word is SQL that not all servers know. Its pattern is compared with a statement in upper case
// without literals.
type word struct {
	pattern      string
	since, until release // the first release of MySQL that knows it, and the first one that no longer does
	mariadb      bool    // MariaDB from 10.5 on knows it
}

// words contains these words. The comments name the source: a page of the manual
// (dev.mysql.com/doc/refman/VERSION/en/PAGE.html), the release notes, or the worklog that added the
// word (dev.mysql.com/worklog/task/?id=N).
var words = []word{
	// 8.4 manual, "What Is New in MySQL 8.4": statements removed in 8.4.0.
	{`SHOW SLAVE (STATUS|HOSTS)`, 0, 80400, true},
	{`(START|STOP|RESET) SLAVE\b`, 0, 80400, true},
	{`CHANGE MASTER\b`, 0, 80400, true},
	{`\bMASTER_(HOST|PORT|USER|PASSWORD|CONNECT_RETRY|HEARTBEAT_PERIOD|SSL|SSL_CA|SSL_CERT|SSL_KEY|SSL_VERIFY_SERVER_CERT|LOG_FILE|LOG_POS|DELAY)\b`, 0, 80400, true},
	{`\bMASTER_(AUTO_POSITION|RETRY_COUNT)\b`, 0, 80400, false},
	{`\bRESET MASTER\b`, 0, 80400, true},
	{`SHOW MASTER STATUS`, 0, 80400, true},
	// WL#14171, 8.0.22: START, STOP and RESET REPLICA, SHOW REPLICA STATUS, SHOW REPLICAS. MariaDB
	// also knows some of them, but Remora does not use them there.
	{`SHOW REPLICA(S| STATUS)`, 80022, never, false},
	{`(START|STOP|RESET) REPLICA\b`, 80022, never, false},
	// WL#14189, 8.0.23: CHANGE REPLICATION SOURCE and its options.
	{`CHANGE REPLICATION SOURCE`, 80023, never, false},
	{`[ ,]SOURCE_([ABD-Z]|COMPRESSION_|CONNECT_)[A-Z_]*`, 80023, never, false},
	// 8.0 manual, "CHANGE MASTER TO": since 8.0.22, also in that statement. The column with this name
	// is from the same release.
	{`SOURCE_CONNECTION_AUTO_FAILOVER`, 80022, never, false},
	{`\bGET_SOURCE_PUBLIC_KEY\b`, 80023, never, false},
	// 8.0 manual, "CHANGE MASTER TO": since 8.0.4, before the first release.
	{`\bGET_MASTER_PUBLIC_KEY\b`, 0, 80400, false},
	// 8.1 manual, "SHOW BINARY LOG STATUS": added in 8.2.0; release notes of 8.2.0: RESET BINARY
	// LOGS AND GTIDS.
	{`SHOW BINARY LOG STATUS`, 80200, never, false},
	{`RESET BINARY LOGS AND GTIDS`, 80200, never, false},
	// 8.0 manual, "Configuring Semisynchronous Replication": the plugins have new names from 8.0.26
	// on, beside the old ones; "What Is New in MySQL 8.4": the old ones are gone.
	{`RPL_SEMI_SYNC_(SOURCE|REPLICA)_`, 80026, never, false},
	{`RPL_SEMI_SYNC_(MASTER|SLAVE)_`, 0, 80400, true},
	{`PLUGIN RPL_SEMI_SYNC_(SOURCE|REPLICA)\b`, 80026, never, false},
	{`PLUGIN RPL_SEMI_SYNC_(MASTER|SLAVE)\b`, 0, 80400, false},
	{`\bLOG_REPLICA_UPDATES\b`, 80026, never, false},
	{`_WAIT_FOR_SLAVE_COUNT`, 0, 80400, false},
	// 8.0 manual, "Replica Server Options and Variables": renamed in 8.0.26; the old names hold
	// until 8.4 and some beyond.
	{`@@(GLOBAL\.)?(LOG_REPLICA_UPDATES|REPLICA_[A-Z_]+)`, 80026, never, false},
	{`@@(GLOBAL\.)?(LOG_SLAVE_UPDATES|SLAVE_[A-Z_]+)`, 0, 80400, true},
	// 8.2 release notes: expire_logs_days removed. 9.0: mysql_native_password removed.
	{`EXPIRE_LOGS_DAYS`, 0, 80200, true},
	{`MYSQL_NATIVE_PASSWORD`, 0, 90000, true},
	// 8.0 manual, "The Clone Plugin": 8.0.17.
	{`CLONE INSTANCE|CLONE_VALID_DONOR_LIST`, 80017, never, false},
	// 8.4 manual, "Privileges Provided by MySQL": SET_ANY_DEFINER came with 8.2.0, SET_USER_ID went
	// with 8.4.0.
	{`SET_ANY_DEFINER`, 80200, never, false},
	{`SET_USER_ID`, 0, 80400, false},
	// 8.3 release notes: GTIDs may have tags.
	{`AUTOMATIC:|TRANSACTION_GTID_TAG`, 80300, never, false},
	// 8.2 release notes: DISABLE ON REPLICA for events.
	{`DISABLE ON REPLICA`, 80200, never, false},
	// Only MySQL or only MariaDB knows these.
	{`\bSUPER_READ_ONLY\b|GTID_EXECUTED\b|GTID_PURGED|WAIT_FOR_EXECUTED_GTID_SET|GTID_NEXT|PERFORMANCE_SCHEMA\.|FOR CHANNEL`, 0, never, false},
	{`SHOW ALL SLAVES STATUS|KILL HARD|MASTER_USE_GTID|MASTER_GTID_WAIT|GTID_SLAVE_POS|GTID_BINLOG|GTID_STRICT_MODE|SLAVE_PARALLEL_THREADS`, 0, 0, true},
	{`RPL_SEMI_SYNC_MASTER_WAIT_NO_SLAVE`, 0, 80400, true},
}

var literals = regexp.MustCompile(`'(?:[^'\\]|\\.|'')*'`)

// conditional matches text that MySQL executes from a release on, and that is a comment in older
// ones.
var conditional = regexp.MustCompile(`/\*!(8\d{4})(.*?)\*/`)

// unknown returns the words of a statement that at least one release from first to last does not
// know.
func unknown(statement string, maria bool, first, last release) []string {
	text := strings.ToUpper(literals.ReplaceAllString(statement, "''"))
	var found []string
	for _, part := range conditional.FindAllStringSubmatch(text, -1) {
		since, _ := strconv.Atoi(part[1])
		found = append(found, unknown(part[2], maria, max(first, release(since)), last)...)
	}
	text = conditional.ReplaceAllString(text, "")
	for _, w := range words {
		knows := w.since <= first && last < w.until
		if maria {
			knows = w.mariadb
		}
		if met := regexp.MustCompile(w.pattern).FindString(text); met != "" && !knows {
			found = append(found, met)
		}
	}
	return found
}

// said is a statement of a dialect, with the method that returned it.
type said struct{ by, sql string }

// statementsOf calls every method of a dialect that returns statements. A new method of the
// interface has to be added here, or to the list of those that return none.
func statementsOf(t *testing.T, d Dialect, semi semiSyncWords, channelName string) []said {
	t.Helper()
	var all []said
	covered := map[string]bool{"Parse": true, "IsReadOnly": true, "KillReceiver": true, "IsBusyWorker": true,
		"KillDumpThreads": true}
	from := func(name string, statements ...sqltext.Statement) {
		covered[name] = true
		for _, st := range statements {
			if st.SQL != "" {
				all = append(all, said{name, st.SQL})
			}
		}
	}
	text := func(sql string) sqltext.Statement { return sqltext.Statement{SQL: sql} }
	st := &topology.State{Executed: gtid.MustParse("0-1-5"), GTIDStrict: true}
	if d.Texts().NoChange != "" { // MySQL
		st.Executed = gtid.MustParse(uuids + ":1-5")
	}
	r := &Reading{State: st, semiSync: semi, Workers: 4}
	ch := testChannel
	ch.Channel = channelName
	for _, p := range d.Parts() {
		from("Parts", text(p.SQL))
	}
	words := d.Texts()
	from("Texts", text(words.ReadOnly), text(words.ServerID), text(words.BinlogEnd), text(words.Sessions),
		text(words.UsableAccounts), text(words.PrivilegedUsers), text(words.AnyEvent),
		text(words.IgnoreReadOnly), text(words.IgnoreReadOnlyByRole), text(fmt.Sprintf(words.Credentials, "'root'")),
		text(fmt.Sprintf(words.Passwords, "'root'")), text(words.NoChange), text("ALTER EVENT lab.none "+words.DisableEvent))
	if n := reflect.TypeFor[Texts]().NumField(); n != 14 {
		t.Errorf("texts has %d fields: add the new one here", n)
	}
	from("Limited", text(d.Limited("SELECT 1", time.Second)))
	from("Kill", d.Kill(99999999))
	from("Start", d.Start(channelName))
	from("StartApplier", d.StartApplier(channelName))
	from("StartReceiver", d.StartReceiver(channelName))
	from("StopApplier", d.StopApplier(channelName))
	from("StopReceiver", d.StopReceiver(channelName))
	from("Stop", d.Stop(channelName))
	before, err := d.KeepRelayLog(r, ch)
	must(t, err)
	if len(before) > 0 {
		before = append(before, SetWorkers(r.Workers))
	}
	from("KeepRelayLog", before...)
	back := ch
	back.GTID = false
	from("UseGTID", d.UseGTID(back)...)
	from("RemoveDelay", d.RemoveDelay(ch)...)
	from("ResetRelayLog", d.ResetRelayLog(channelName))
	from("ResetChannel", d.ResetChannel(channelName))
	query, _ := d.WaitFor(st.Executed, time.Millisecond)
	from("WaitFor", text(query))
	for _, plan := range []SemiSyncOptions{{Source: true, WaitCount: 1, Timeout: EndlessTimeout}, {Replica: true}, {}} {
		set, err := d.SetSemiSync(r, plan)
		must(t, err)
		from("SetSemiSync", set)
	}
	off, again, _ := d.SwitchAckWait(r)
	from("SwitchAckWait", again, off) // in this order, the next statements still work
	position, err := d.ReplicateFromExecuted(r)
	must(t, err)
	from("ReplicateFromExecuted", position...)
	revert := d.RevertSession(r)
	from("RevertSession", slices.Concat(revert.Prepare, revert.Begin, []sqltext.Statement{sqltext.Plain("ROLLBACK")}, revert.End,
		revert.Restore)...)
	from("ApplierSettings", text(d.ApplierSettings()))
	from("SetSourceUser", d.SetSourceUser(&Reading{State: st, Channels: []Channel{ch}}, "u"))
	from("ResetBinlogs", d.ResetBinlogs(r, st.Executed))
	pace := SourceOptions{Channel: channelName, HeartbeatPeriod: 500 * time.Millisecond, Retry: time.Second}
	p := pace
	p.Source = "127.0.0.1:1"
	full := p
	full.Delay = new(time.Duration)
	full.User, full.Password, full.RequestKey = "u", "p", true
	full.TLS = &topology.ChannelTLS{On: true, Verify: true, CA: "/ca.pem", Cert: "/cert.pem", Key: "/key.pem"}
	byPosition := full
	byPosition.At = topology.Coordinates{File: "binlog.000001", Pos: 4}
	running := full
	running.Running = words.ChangesRunning
	from("SetSource", d.SetSource(byPosition), d.SetSource(p), d.SetSource(full), d.SetSource(running), d.SetSource(pace))
	from("SetReadOnly", d.SetReadOnly(true), d.SetReadOnly(false))
	open, _ := d.OpenTransactions()
	from("OpenTransactions", text(open))
	stopped := ch
	stopped.SQL, stopped.SQLErrno = topology.ThreadNo, workerStoppedBefore
	failed, _ := d.FirstWorkerError(stopped)
	from("FirstWorkerError", text(failed))
	for i := range reflect.TypeFor[Dialect]().NumMethod() {
		if name := reflect.TypeFor[Dialect]().Method(i).Name; !covered[name] {
			t.Errorf("no statement of %s is checked: add it here", name)
		}
	}
	return all
}

var testChannel = Channel{
	Source:   topology.Source{GTID: true, Received: gtid.MustParse("0-1-5")},
	relayLog: topology.Coordinates{File: "relay.000001", Pos: 4},
}

func TestEachDialectUsesOnlyWordsOfItsReleases(t *testing.T) {
	for _, c := range []struct {
		d           Dialect
		semi        semiSyncWords
		maria       bool
		first, last release
	}{
		{d: mariadb{}, semi: semiSyncWords{"master", "slave"}, maria: true},
		{d: mysql80, semi: semiSyncWords{"master", "slave"}, first: first80, last: last81},
		{d: mysql84, semi: semiSyncWords{"source", "replica"}, first: first82, last: newestKnown},
	} {
		for _, s := range statementsOf(t, c.d, c.semi, "x") {
			if bad := unknown(s.sql, c.maria, c.first, c.last); len(bad) > 0 {
				t.Errorf("%T.%s: not every server of it knows %q in %s", c.d, s.by, bad, s.sql)
			}
		}
	}
}

// Operators run the advised statements on the server, or add the settings to its option file. So
// the server must know them.
func TestTheDoctorUsesOnlyWordsThatTheServerKnows(t *testing.T) {
	for _, version := range []string{"8.0.11", "8.0.21", "8.0.25", "8.0.36", "8.1.0", "8.2.0", "8.4.7", "9.7.4"} {
		var major, minor, patch, retries = 0, 0, 0, 5
		_, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch)
		must(t, err)
		is := release(major*10000 + minor*100 + patch)
		ill := doctor.Server{
			Addr: "b:3306", Events: []string{"EVENT `lab`.`e`"}, Plugins: map[string]bool{},
			Variables: map[string]string{"event_scheduler": "ON"},
			Channels:  []doctor.Channel{{ConnectRetry: *second(60), Retries: &retries, TLS: true, AutoFailover: is >= 80022}},
			State: &topology.State{Flavor: "mysql", Version: version, LogBin: true, ReadOnly: true,
				Sources: []topology.Source{{Addr: "a:3306"}}},
		}
		c := doctor.Cluster{Name: "main", Writer: "a:3306", Policy: policy.Default(),
			Want: doctor.Want{ConnectRetry: *second(1)}, Servers: []doctor.Server{ill}}
		c.Policy.Durability, c.Policy.Rejoin = policy.SemiSync, policy.RejoinClone
		checks := map[string]bool{}
		for _, f := range doctor.Examine(&doctor.Facts{Clusters: []doctor.Cluster{c}}).Findings {
			checks[f.Check] = true
			if bad := unknown(f.Advice.String(), false, is, is); len(bad) > 0 {
				t.Errorf("%s %s: a server of %s does not know %q in %s", f.Check, f.Message, version, bad, f.Advice)
			}
		}
		for _, check := range []string{"binary_log", "channel_retry", "channel_heartbeat", "event_scheduler",
			"semi_sync_plugin", "super_read_only"} {
			if !checks[check] {
				t.Errorf("%s: %s is not found", version, check)
			}
		}
	}
}

// The test reads the source code. Statements outside of the dialects must be valid on all servers,
// unless only servers of one flavor can get them.
func TestStatementsOutsideOfDialectsAreValidOnAllServers(t *testing.T) {
	onlyMySQL := []string{"examine_mysql.go", "clone.go", "inject.go", "grants.go"}
	var files []string
	for _, pattern := range []string{"../*.go", "../client/*.go", "../binlog/*.go"} {
		found, err := filepath.Glob(pattern)
		must(t, err)
		files = append(files, found...)
	}
	seen := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		first := first80
		if filepath.Base(file) == "clone.go" {
			first = 80017 // older releases have no CLONE plugin, so Remora refuses before it sends these statements
		}
		for _, text := range statementsIn(t, file) {
			seen++
			bad := unknown(text, false, first, newestKnown)
			if !slices.Contains(onlyMySQL, filepath.Base(file)) {
				bad = append(bad, unknown(text, true, 0, 0)...)
			}
			if len(bad) > 0 {
				t.Errorf("%s: not every server knows %q in %s", file, bad, text)
			}
		}
	}
	if seen < 20 {
		t.Errorf("only %d statements were found: this test looks for the wrong thing", seen)
	}
}

// MYSQLD can be an older server. The test environment must use only statements that it knows.
func TestTheLabUsesOnlyWordsThatItsServersKnow(t *testing.T) {
	statements := statementsIn(t, "../../test/lab/mysqld.go")
	for _, text := range statements {
		if bad := unknown(text, false, 80026, newestKnown); len(bad) > 0 {
			t.Errorf("not every server knows %q in %s", bad, text)
		}
	}
	if len(statements) < 15 {
		t.Errorf("only %d statements were found", len(statements))
	}
}

var verb = regexp.MustCompile(`^(SELECT|SHOW|SET|START|STOP|RESET|CHANGE|KILL|INSTALL|CLONE|BEGIN|COMMIT|ALTER|PURGE) `)

// statementsIn returns the texts of a file that begin like SQL.
func statementsIn(t *testing.T, file string) (statements []string) {
	t.Helper()
	source, err := os.ReadFile(file)
	must(t, err)
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, 0)
	must(t, err)
	ast.Inspect(parsed, func(n ast.Node) bool {
		e, ok := n.(ast.Expr)
		if !ok {
			return true
		}
		text := textOf(e)
		if verb.MatchString(text) {
			statements = append(statements, text)
		}
		return text == ""
	})
	return statements
}

// textOf joins the literals in a sum of strings, and omits its other parts.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return textOf(e.X) + textOf(e.Y)
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	}
	return ""
}

// The test sends all statements of the dialect to a server without a source. Some errors are
// expected. Unknown words, tables or variables are errors of the dialect.
func TestTheServerKnowsEveryWordOfItsDialect(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s, err := lab.ForTest(t, lab.Options{}).Server(ctx, lab.ServerOptions{Name: "alone", Writable: true})
	must(t, err)
	must(t, s.Exec(ctx, lab.CreateWrites...))
	keys, err := lab.PublicKeys()
	must(t, err)
	c, err := client.Connect(ctx, lab.RootUser.Name, login.Options{Server: s.Addr, Password: lab.RootUser.Password,
		PublicKeys: keys})
	must(t, err)
	defer c.Close()
	d, err := Of(c.Version)
	must(t, err)
	results := map[string]sqltext.Result{}
	for _, p := range d.Parts() {
		results[p.Name], err = c.QueryOne(ctx, p.SQL)
		must(t, err)
	}
	r, err := d.Parse(results)
	must(t, err)
	refused := map[int]bool{1094: true, 1539: true, 1200: true} // no such session, no such event, no source
	for _, st := range statementsOf(t, d, r.semiSync, "") {
		if _, err := c.Query(ctx, st.sql); err != nil && !refused[client.ErrorNumber(err)] {
			t.Errorf("%s: [%s]: %v", st.by, st.sql, err)
		}
	}
}
