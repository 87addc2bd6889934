package waits

import (
	"fmt"
	"syscall"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// A kind says what Remora can do about a way.
type kind int

const (
	// harmless ways confirm no waiting commit, so nothing may be lost, whatever the record says.
	harmless kind = iota
	// checked ways are settings. Where KILL ends the wait, they end "without loss" beforehand.
	checked
	// sudden ways show only in the next reading of the primary.
	sudden
	// shutdown ends the server by itself.
	shutdown
)

// A way is one way to end a session or a server while commits wait.
type way struct {
	name string
	kind kind
	// prepare runs before the clients start, and act while commits wait. Each may be nil.
	prepare, act func(*trial)
	// comment precedes each statement. patience is how long half of the clients wait for an answer.
	comment  string
	patience time.Duration
	// link is the state of the replicas' links; empty if the seed chooses it.
	link link
}

// limit is the time limit of all ways that have one. It is the shortest that ProxySQL accepts.
const limit = time.Second

var ways = []way{
	{name: "nothing"},
	{name: "variable-timeout", kind: checked, prepare: setting("default_query_timeout", 1000), act: awaitLimit},
	{name: "rule-timeout", kind: checked, prepare: rules("(1, NULL, NULL, 1000, 0)"), act: awaitLimit},
	{name: "reader-rule-for-commit", kind: checked, act: awaitLimit,
		prepare: rules("(1, 'BEGIN|INSERT', 10, NULL, 1), (2, '.', 20, 1000, 1)")},
	{name: "hostgroup-timeout", kind: checked, prepare: limitWriterHostgroup, act: awaitLimit},
	{name: "transaction-time", kind: checked, prepare: setting("max_transaction_time", 1000), act: awaitLimit},
	{name: "disconnect-with-kill", kind: checked, prepare: setting("kill_backend_connection_when_disconnect", "true"),
		patience: limit, act: awaitLimit},

	{name: "disconnect", patience: limit, act: awaitLimit},
	{name: "idle-limits", act: awaitLimit, prepare: func(x *trial) {
		setting("wait_timeout", 1000)(x)
		setting("max_transaction_idle_time", 1000)(x)
		setting("connection_max_age_ms", 1000)(x)
	}},
	{name: "advised-limits", prepare: followAdvice, act: awaitLimit, link: cut},
	{name: "server-removed", act: func(x *trial) { x.admin("DELETE FROM mysql_servers", "LOAD MYSQL SERVERS TO RUNTIME") }},
	{name: "proxy-restart", act: func(x *trial) { lab.Must(x.t, x.proxy.Restart(x.ctx)) }},

	{name: "comment-timeout", kind: sudden, comment: "/* query_timeout=1000 */ ", act: awaitLimit},
	{name: "client-kill", kind: sudden, act: killing(asClient("KILL"))},
	{name: "client-kill-query", kind: sudden, act: killing(asClient("KILL QUERY"))},
	{name: "admin-kill", kind: sudden, act: killing(asAdmin)},
	{name: "person-kill", kind: sudden, act: killing(asPerson("KILL"))},
	{name: "person-kill-query", kind: sudden, act: killing(asPerson("KILL QUERY"))},
	{name: "semi-sync-off", kind: sudden, act: func(x *trial) { lab.Must(x.t, x.primary.SetSemiSync(x.ctx, false)) }},

	{name: "sigterm", kind: shutdown, act: terminate, link: cut},
	{name: "sigterm", kind: shutdown, act: terminate, link: slow},
	{name: "shutdown", kind: shutdown, act: shutDown, link: cut},
	{name: "shutdown", kind: shutdown, act: shutDown, link: slow},
}

func setting(name string, value any) func(*trial) {
	return func(x *trial) {
		x.admin(fmt.Sprintf("SET mysql-%s = '%v'", name, value), "LOAD MYSQL VARIABLES TO RUNTIME", "SAVE MYSQL VARIABLES TO DISK")
	}
}

func rules(rows string) func(*trial) {
	return func(x *trial) {
		x.admin("INSERT INTO mysql_query_rules (active, rule_id, match_digest, destination_hostgroup, timeout, apply) "+
			"SELECT 1, * FROM (VALUES "+rows+")", "LOAD MYSQL QUERY RULES TO RUNTIME")
	}
}

func limitWriterHostgroup(x *trial) {
	x.admin(fmt.Sprint(`UPDATE mysql_hostgroup_attributes SET hostgroup_settings = '{"default_query_timeout": 1000}' `,
		"WHERE hostgroup_id = ", fleet.WriterHostgroup), "LOAD MYSQL SERVERS TO RUNTIME")
}

// followAdvice replaces a limit as the doctor advises, and checks that the new limits work.
func followAdvice(x *trial) {
	limitWriterHostgroup(x)
	x.admin("UPDATE mysql_hostgroup_attributes SET hostgroup_settings = '{}'", "LOAD MYSQL SERVERS TO RUNTIME")
	rules("(1, '^SELECT', 20, 1000, 1)")(x)
	x.expectInterruption("SELECT SLEEP(30)")
	if x.primary.Flavor() == lab.MariaDB {
		lab.Must(x.t, x.primary.Exec(x.ctx, "ALTER USER app WITH MAX_STATEMENT_TIME 1"))
		x.expectInterruption("INSERT INTO lab.commits (id) SELECT SLEEP(30)")
	}
}

// expectInterruption uses a new session, because ProxySQL keeps a session in the hostgroup in which
// its last statement has failed.
func (x *trial) expectInterruption(statement string) {
	db, err := x.Nodes[0].Connect(x.proxy.ClientAddr, lab.AppUser)
	lab.Must(x.t, err)
	defer db.Close()
	began := time.Now()
	_, err = db.ExecContext(x.ctx, statement)
	if took := time.Since(began); took < limit/2 || took > 25*time.Second {
		x.t.Fatalf("%s ended after %v: %v", statement, took, err)
	}
}

// awaitLimit returns at the first KILL, or when none has come. ProxySQL checks some limits only
// once a second.
func awaitLimit(x *trial) {
	x.within(3*limit, func() bool { return x.kills() > 0 })
}

// session is the leader of a group of commits: the only one of them that waits for a replica.
type session struct{ id, statement string }

// killing ends the waits of three groups of commits. The last one contains most of the clients.
func killing(kill func(*trial, session)) func(*trial) {
	return func(x *trial) {
		s := x.waiting()
		for n := 0; n < 3 && s.id != ""; n++ {
			killed := s
			kill(x, killed)
			hasMoved := x.within(limit/2, func() bool {
				s = x.waiting()
				return s != killed && s.id != ""
			})
			if !hasMoved {
				return
			}
		}
	}
}

// The session may have ended by itself, so these functions only log an error.

func asPerson(verb string) func(*trial, session) {
	return func(x *trial, s session) { x.note(x.primary.Exec(x.ctx, verb+" "+s.id)) }
}

func asClient(verb string) func(*trial, session) {
	return func(x *trial, s session) {
		if id := x.inProxy(s); id != "" {
			_, err := x.app.ExecContext(x.ctx, verb+" "+id)
			x.note(err)
		}
	}
}

func asAdmin(x *trial, s session) {
	if id := x.inProxy(s); id != "" {
		x.note(x.proxy.Exec(x.ctx, "KILL CONNECTION "+id))
	}
}

func terminate(x *trial) { lab.Must(x.t, syscall.Kill(x.primary.PID(), syscall.SIGTERM)) }

func shutDown(x *trial) { x.note(x.primary.Exec(x.ctx, "SHUTDOWN")) }
