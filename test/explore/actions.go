package explore

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"text/tabwriter"

	"github.com/remora-ha/remora/test/lab"
)

// action is a kind of step. The checks read only its effect, never its name.
type action struct {
	help    string
	targets kind   // 0: it has no target
	text    string // describes its text argument; empty: it has none
	needs   feature
	// lasts is true if it continues until the function that run returns is called.
	lasts  bool
	effect effect
	run    func(ctx context.Context, r *run, c call) (end undo, err error)
}

// call is a step for one of its targets. The component is nil for an action without a target.
type call struct {
	*component
	text string
	// group are all targets of the step.
	group []*component
}

// undo ends a lasting action. It is repeated until it succeeds.
type undo func(ctx context.Context) error

// effect describes what may be expected of the installation while an action is in force.
type effect int

const (
	// degrades: the status may rightly report a problem.
	degrades effect = 1 << iota
	// unhealthy: a server is not healthy, so clients may get errors.
	unhealthy
	// unusable: the component cannot help to restore writes.
	unusable
	// exclusive: the process is not touched by other steps, and nobody restarts it.
	exclusive
	// hitsClients: on a node, the clients of this node may get errors.
	hitsClients
	// blocksPrimary: on the primary, only the person who started it can restore writes.
	blocksPrimary
	// blocksRemora: Remora cannot act until the person who started it ends it.
	blocksRemora
	// unreadable: Remora cannot log in to the server.
	unreadable
	// voidsGuarantee: the conditions of docs/internals/guarantees.md do not hold any more.
	voidsGuarantee
	// permanent: the effect continues until the end of the scenario.
	permanent
	// outOfService: an operator has moved the clients of this node elsewhere.
	outOfService
	// idle: the clients send nothing.
	idle
	// endsProcess: the process ends, so a failover can follow at once.
	endsProcess
	// breaksReplica: on a MariaDB replica, its beginning stops replication with an error.
	breaksReplica
	// switches: the step is a switchover.
	switches
	// changesReplication: a person starts or stops replication on the server.
	changesReplication
	// pausesHost: the proxy of this node cannot be fenced, and continues later as it was.
	pausesHost
	// keepsReaders: Remora reports that it cannot change the read replicas of this proxy.
	keepsReaders
	// expects: an error of the action fails the scenario.
	expects

	disturbs = degrades | unhealthy
	damages  = disturbs | permanent
	cutsOff  = disturbs | unusable
	stops    = cutsOff | exclusive
)

// feature is a set of things that not every machine or environment has.
type feature int

const (
	network feature = 1 << iota
	disks
	clocks
	realProxySQL
	backups
	tools
	tracing
)

// The text arguments that ParseStep checks.
const (
	durationText = "a duration"
	portText     = "the port db, proxy, api or raft"
	accountText  = "the account remora or repl"
)

const commandText = "ARGUMENTS | TEXT | !ABSENT TEXT"

const anyProcess = server | sidecar | proxy

// actions are all kinds of steps. To add one, write its function and a row here. The generator uses
// it if generate.go has a row too.
var actions map[string]action

//nolint:funlen // one row for each action
func init() { // some of the functions read the table
	actions = map[string]action{
		// Faults.
		"kill":   {"SIGKILL", anyProcess, "", 0, true, stops | endsProcess, kill},
		"stop":   {"SIGTERM", anyProcess, "", 0, true, stops | endsProcess, stop},
		"freeze": {"SIGSTOP", anyProcess, "", 0, true, stops, freeze},
		"power-off": {"the host loses its power and its unsynced writes", server | sidecar, "", network | disks,
			true, stops | hitsClients | endsProcess, powerOff},
		"fill-disk":  {"the disk has no free space", server | sidecar, "", disks, true, cutsOff, fillDisk},
		"stall-disk": {"each write to the disk hangs", server | sidecar, "", disks, true, stops, stallDisk},
		"isolate": {"all packets of the host are lost", server | sidecar, "", network, true, cutsOff | hitsClients,
			isolate},
		"reject": {"all connections of the host get TCP resets", server | sidecar, "", network, true,
			cutsOff | hitsClients, reject},
		"drop-incoming": {"packets to the host are lost", server | sidecar, "", network, true, cutsOff | hitsClients,
			dropIncoming},
		"drop-outgoing": {"packets from the host are lost", server | sidecar, "", network, true, cutsOff | hitsClients,
			dropOutgoing},
		"cut-from-nodes": {"the host reaches no other host of a sidecar", server | sidecar, "", network, true, cutsOff,
			cutFromNodes},
		"cut-from-servers": {"the host reaches no other database server", server | sidecar, "", network, true,
			cutsOff | hitsClients, cutFromServers},
		"cut-from-primary": {"the host does not reach the present primary", server | sidecar, "", network, true,
			disturbs | hitsClients, cutFromPrimary},
		"lose-connection": {"the packets of the open replication connection are lost", server, "", network, true,
			disturbs, loseConnection},
		"block-incoming": {"connections to one port of the host are lost", server | sidecar, portText, network, true,
			cutsOff | hitsClients, blockIncoming},
		"block-outgoing": {"connections from the host to one port are lost", server | sidecar, portText, network, true,
			cutsOff | hitsClients, blockOutgoing},
		"cut-site": {"the hosts form a site that reaches no other host", server | sidecar, "", network, true,
			cutsOff | hitsClients, cutSite},
		"silence-dns": {"the name server does not answer", 0, "", network, true, disturbs | blocksRemora | unreadable,
			silenceDNS},
		"change-address": {"the name of the server gets another IP address", server, "", network, true, cutsOff,
			changeAddress},
		"slow-login": {"a new connection to the server takes 3 s", server, "", network, true,
			disturbs | blocksRemora | unreadable, slowLogin},
		"pause-host": {"all processes of the host get SIGSTOP", server | sidecar, "", network, true,
			stops | hitsClients | pausesHost, pauseHost},
		"replace-disk": {"the sidecar is killed and loses its data_dir", sidecar, "", 0, true, stops | hitsClients,
			replaceDisk},
		"shift-clock": {"the time of day jumps", anyProcess, durationText, clocks, true, degrades, shiftClock},
		"lose-relay-log": {"a crash that loses the relay logs", server, "", 0, false,
			damages | exclusive | endsProcess, loseRelayLog},
		"empty-relay-info": {"a crash that leaves MariaDB's relay-log.info empty", server, "", 0, false,
			damages | exclusive | endsProcess, emptyRelayInfo},

		// Faults of a part of a process.
		"drop-connection": {"the answers on one connection are lost", anyProcess, connectionText, network, true,
			disturbs | hitsClients, dropConnection},
		"reset-connection": {"the server gets a reset on one connection", anyProcess, connectionText, network, true,
			disturbs | hitsClients, resetConnection},
		"slow-connection": {"most answers on one connection are lost", anyProcess, connectionText, network, true,
			disturbs | hitsClients, slowConnection},
		"stop-thread": {"one thread stops", server, threadText, tracing, true, cutsOff, stopThread},
		"hang-file":   {"each access to a file hangs", server, fileText, tracing, true, cutsOff, hangFile},
		"garble-file": {"reads from a file return wrong bytes", server, fileText, tracing, true, cutsOff | permanent,
			garbleFile},

		// Work of applications and administrators.
		"large-transaction": {"an application commits 48 MB", 0, "", 0, false, 0, largeTransaction},
		"alter-table":       {"an application adds a column", 0, "", 0, false, 0, alterTable},
		"idle":              {"the clients send nothing", 0, "", 0, true, idle, func(context.Context, *run, call) (undo, error) { return nil, nil }},
		"restart":           {"an orderly restart", anyProcess, "", 0, false, stops | endsProcess, restart},
		"restart-with": {"a restart with other options", server, "options of the server", 0, false,
			damages | exclusive | endsProcess, restartWith},
		"break-config": {"a restart with a typing error in the configuration", sidecar, "", 0, false, stops, breakConfig},
		"lock": {"a backup holds FLUSH TABLES WITH READ LOCK", server, "", 0, true, disturbs | blocksPrimary,
			holding("FLUSH TABLES WITH READ LOCK")},
		"lock-table": {"a dump holds LOCK TABLES", server, "", 0, true, disturbs | blocksPrimary,
			holding("LOCK TABLES lab.writes READ")},
		"long-read": {"a report leaves its transaction open", server, "", 0, true, disturbs | blocksPrimary,
			holding("BEGIN", "SELECT COUNT(*) FROM lab.writes")},
		"long-alter": {"a schema change waits for a report on the server", server, "", 0, true, disturbs | blocksPrimary,
			longAlter},
		"overload": {"slow reads leave no thread for a write (MySQL)", server, "", 0, true, disturbs | blocksPrimary,
			overload},
		"run": {"a session of root runs statements in the background", server, "statements", 0, true, damages | blocksPrimary,
			runInBackground},
		"flush": {"a log rotation runs FLUSH SLOW LOGS", server, "", 0, false,
			degrades | permanent | breaksReplica, flush},
		"purge-logs": {"all binary logs except a new one are purged", server, "", 0, false, degrades | permanent,
			purgeLogs},
		"reset-logs": {"RESET MASTER", server, "", 0, false, damages | voidsGuarantee, resetLogs},
		"stop-receiver": {"the IO thread is stopped", server, "", 0, true, disturbs | changesReplication,
			stopReceiver},
		"stop-applier": {"the SQL thread is stopped", server, "", 0, true, disturbs | changesReplication,
			stopApplier},
		"delay": {"the replica gets a delay of one hour", server, "", 0, true, disturbs | changesReplication, delay},
		"unstore-account": {"MySQL gets its replication account only with START REPLICA", server, "", 0, false,
			degrades | permanent | changesReplication, unstoreAccount},
		"create-myisam": {"an application fills a table without transactions", 0, "", 0, false, 0, createMyISAM},
		"slow-commits":  {"each commit waits 300 ms for others", server, "", 0, true, 0, slowCommits},
		"report":        {"a direct session runs short reads", server, "", 0, true, 0, report},
		"revoke": {"Remora's account loses a privilege, which its open sessions keep", server, "", 0, true,
			degrades | blocksRemora, revoke},
		"replace-certificate": {"new connections get a certificate that Remora does not trust", 0, "", 0, true,
			degrades | blocksRemora | unreadable, replaceCertificate},
		"write-directly": {"an administrator inserts a row in spite of read_only", server, "", 0, false, damages,
			writeDirectly},
		"restore-backup": {"the data are replaced by a copy from the start", server, "", backups, false,
			damages | exclusive | endsProcess | voidsGuarantee, restoreBackup},
		"interrupt-clone": {"a clone by hand is interrupted after it deleted the data", server, "", 0, false,
			damages | voidsGuarantee, interruptClone},
		"consume": {"a tool registers as a replica and reads the binary log", server, "", 0, true, 0,
			consumer(false)},
		"consume-with-acks": {"a tool reads the binary log and acknowledges it", server, "", 0, true, degrades,
			consumer(true)},
		"privileged-tool": {"a tool with all privileges writes to this server", server, "", 0, true, degrades | permanent,
			privilegedTool},
		"change-password": {"a password changes on the server only", server, accountText, 0, true,
			degrades | blocksRemora, changePassword},
		"restrict-account": {"the replication account is locked there, or needs a certificate", server,
			"lock or certificate", 0, true, degrades | blocksRemora, restrictAccount},
		"remove-source": {"a person runs RESET REPLICA ALL", server, "", 0, false, damages | changesReplication,
			removeSource},
		"take-xa-name": {"a session has the name of an XA transaction that the applier needs", server, "", 0, false,
			damages, takeXAName},
		"exhaust-connections": {"max_connections falls below the number of sessions", server, "", 0, true,
			degrades | unhealthy | blocksPrimary | blocksRemora, exhaustConnections},
		"exhaust-files": {"the process can open no further file or connection", server | proxy, "", 0, true,
			cutsOff | blocksPrimary | blocksRemora, exhaustFiles},
		"skip-transaction": {"a person skips a transaction after a duplicate key", server, "", 0, false,
			damages | changesReplication | breaksReplica, skipTransaction},
		"attach-server": {"a person attaches a new replica, and does not tell Remora", 0, "async or semi-sync", network, true,
			degrades, attachServer},
		"rotate-password": {"Remora's password changes on all servers and sidecars", 0, "", 0, false, 0, rotatePassword},
		"sync-proxies": {"ProxySQL Cluster starts with its default settings", proxy, "", realProxySQL, true,
			degrades | keepsReaders, syncProxies},
		"reinstall": {"the proxy starts empty, together with its sidecar", proxy, "", 0, false, stops, reinstall},
		"sql": {"statements as root, separated by semicolons", server, "statements", 0, false, damages,
			statements},
		"session": {"the same in a session that stays open", server, "statements", 0, true, damages | blocksPrimary,
			openSession},
		"replicate": {"a person points the server to a source", server, "a server", 0, false,
			damages | changesReplication, replicate},

		// Routine work, with the real tools.
		"dump":                 {"a consistent dump of the server", server, "", tools, false, degrades, dump},
		"online-schema-change": {"pt-online-schema-change adds a column", 0, "", tools, false, degrades, onlineSchemaChange},
		"table-checksum":       {"pt-table-checksum compares the servers", 0, "", tools, false, degrades, tableChecksum},
		"heartbeat-program":    {"pt-heartbeat writes to the primary", 0, "", tools, true, 0, heartbeatProgram},
		"slow-alter":           {"a schema change takes 15 s on each server", 0, "", 0, false, degrades, slowAlter},
		"hot-rows":             {"eight sessions update the same two rows", 0, "", 0, true, degrades, hotRows},

		// Remora's commands. Remora may refuse them.
		"switchover":      {"remora switchover, after a dry run", 0, "", 0, false, switches, switchover},
		"switchover-to":   {"the same with --to", server, "", 0, false, switches, switchover},
		"failover":        {"remora failover --yes", 0, "", 0, false, damages &^ permanent, command("failover main --yes")},
		"ack":             {"remora recovery ack", 0, "", 0, false, 0, command("recovery ack main")},
		"transfer-leader": {"remora fleet transfer-leader", 0, "", 0, false, 0, command("fleet transfer-leader")},
		"lead":            {"remora fleet transfer-leader NODE", sidecar, "", 0, false, 0, lead},
		"pause":           {"remora pause", 0, "", 0, true, degrades, pause},
		"release":         {"remora cluster release; ends with remora cluster manage", 0, "", 0, true, degrades | blocksRemora, release},
		"close-proxy":     {"remora proxy fence; ends with remora proxy open", sidecar, "", 0, true, degrades | hitsClients, closeProxy},
		"drain":           {"remora node drain", sidecar, "", 0, true, degrades | hitsClients | outOfService, drainNode},
		"remove-node": {"remora node remove; ends when the node joins again", sidecar, "", 0, true,
			stops | hitsClients | outOfService, removeNode},
		"change-policy": {"remora config apply", 0, "", 0, true, degrades, changePolicy},
		"downtime":      {"remora server drain --downtime-only", server, "", 0, true, degrades, downtime},
		"rolling-restart": {"remora cluster rolling-restart; ends when an operator has completed or cancelled it", 0, "", 0, true,
			degrades, rollingRestart},
		"replace-server": {"the replica is drained and emptied, and remora server add fills it", server, "", 0, true,
			degrades | changesReplication, replaceServer},
		"follow-advice": {"remora server rejoin, as the findings advise", 0, "", 0, false, 0, followAdvice},

		// Order and time.
		"wait":     {"nothing happens for a time", 0, durationText, 0, false, 0, wait},
		"settle":   {"waits until all faults with a duration have ended", 0, "", 0, false, 0, settle},
		healAction: {"the same, and counts a page unless the cluster becomes ready", 0, "", 0, false, 0, heal},
		"repair":   {"ends all lasting steps of the target", anyProcess, "", 0, false, 0, repair},

		// Expectations of written scenarios, in addition to the checks.
		"expect-writes": {"clients write again without a remedy", 0, "", 0, false, expects, expectWrites},
		"expect-remedy": {"clients write again if the printed remedies are followed", 0, "", 0, false, expects, expectRemedy},
		"expect-advice": {"the status advises this kind of action, and the operator follows it", 0, "a kind", 0, false, expects,
			expectAdvice},
		"expect-calm":    {"the status neither alternates nor advises to end any work", 0, "", 0, true, expects, expectCalm},
		"expect-primary": {"the server is the primary", server, "", 0, false, expects, expectPrimary},
		"expect-replica": {"the server replicates and has no finding", server, "", 0, false, expects, expectReplica},
		"expect-rejoin": {"the same, if necessary after the advised remora server rejoin", server, "", 0, false, expects,
			expectRejoin},
		"expect-unrouted": {"from now on, no proxy sends writes to the server until it replicates", 0, "a server", 0, false,
			expects, expectUnrouted},
		"expect-saved": {"a saved file has a write that the primary lacks", 0, "", 0, false, expects, expectSaved},
		"expect-healthy": {"the status lists each server once and as up, and has no finding", 0, "", 0, false, expects,
			expectHealthy},
		"expect-finding": {"the server has the finding", server, "the code of a finding", 0, false, expects,
			expectFinding},
		"expect-next": {"the next step is this kind of action, and the screen fits 100 × 24", 0, "a kind, and a name for the screen", 0, false, expects,
			expectNext},
		"expect-status": {"the status contains the text", 0, "a text", 0, false, expects, expectStatus},
		"expect-switchover": {"a switchover to the server succeeds", server, "", 0, false, expects | switches,
			expectSwitchover},
		"expect-refusal": {"a switchover to the server is refused with the text", server, "a text", 0, false, expects,
			expectRefusal},
		"expect-same-rows": {"the server has exactly the rows of the primary", server, "", 0, false, expects,
			expectSameRows},
		"expect-readiness":   {"the preflight has this result", 0, "a level of readiness", 0, false, expects, expectReadiness},
		"expect-operation":   {"the newest operation succeeds without help", 0, "", 0, false, expects, expectOperation},
		"expect-no-loss":     {"the primary has all acknowledged rows", 0, "", 0, false, expects, expectNoLoss},
		"expect-no-errors":   {"no write through this node has failed", sidecar, "", 0, false, expects, expectNoErrors},
		"expect-no-recovery": {"no failover or switchover is recorded", 0, "", 0, false, expects, expectNoRecovery},

		judgeAction: {"clients work after 20 s, unless no reconnect, switchover or failover helps", 0, "", 0, false,
			expects, judgeService},

		"expect-command": {"remora runs once, and prints the texts", 0, commandText, 0, false, expects, expectCommand},
		"expect-output":  {"remora runs until it prints the texts", 0, commandText, 0, false, expects, expectOutput},
		"expect-sql":     {"the query returns 1", server, "a query", 0, false, expects, expectSQL},
	}
}

// ListActions prints a table of all actions.
func ListActions(w io.Writer) {
	fmt.Fprint(w, `A step is: [and] ACTION [TARGET[,TARGET...]] [for DURATION] [TEXT]
Only an action that LASTS takes "for". TEXT describes the last argument of an action that needs one.

`)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ACTION\tTARGET\tLASTS\tTEXT\tWHAT HAPPENS")
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		a := actions[name]
		lasts := ""
		if a.lasts {
			lasts = "yes"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", name, a.targets, lasts, a.text, a.help)
	}
	table.Flush()
}

// missingFeatures returns the reason for each feature that this machine lacks.
func missingFeatures(ctx context.Context) map[feature]error {
	missing := map[feature]error{
		network: lab.NetworkAvailable(), disks: lab.DisksAvailable(), clocks: lab.ClockJumpsAvailable(),
		tracing: lab.TracingAvailable(),
	}
	_, missing[tools] = exec.LookPath("pt-online-schema-change")
	if path, _, err := lab.ProxySQL(ctx); path == "" && err == nil {
		missing[realProxySQL] = errNeedsProxySQL
	}
	maps.DeleteFunc(missing, func(_ feature, err error) bool { return err == nil })
	return missing
}
