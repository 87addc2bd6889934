package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// failedBy stops the threads with these errors. With 0 a thread is running, with -1 it was stopped
// without an error.
func failedBy(io, sql int) option {
	return func(_ *build, i *topology.Instance) {
		src := source(i)
		if io != 0 {
			src.IO = topology.ThreadNo
		}
		if sql != 0 {
			src.SQL, src.Lag = topology.ThreadNo, nil
		}
		if io > 0 {
			src.IOErrno, src.IOError = io, "what the IO thread said"
		}
		if sql > 0 {
			src.SQLErrno, src.SQLError = sql, "what the SQL thread said"
		}
	}
}

func readOnly() option { return with(func(st *topology.State) { st.ReadOnly = true }) }

// restarted returns a server that restarted a minute ago and is read-only, as in its option file.
func restarted() option {
	return with(func(st *topology.State) { st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute) })
}

func (b *build) repair(change func(*policy.Repair)) *build { change(&b.c.Policy.Repair); return b }

func (b *build) noticed(code failover.Code, name string, ago time.Duration) *build {
	b.c.ActiveFindings = append(b.c.ActiveFindings,
		failover.ActiveFinding{Code: code, Instance: at(name), Since: noon.Add(-ago)})
	return b
}

// watched sets the age of the leader's term, and how long ago it last saw the writer writable; 0:
// never.
func (b *build) watched(since, open time.Duration) *build {
	b.c.ObservedWriter.Since = noon.Add(-since)
	if open > 0 {
		b.c.ObservedWriter.Writer, b.c.ObservedWriter.Open = at("a"), noon.Add(-open)
		a := b.inst("a")
		now, then := *a, *a.State
		then.ReadOnly, then.SuperReadOnly = false, false
		if then.Uptime.D() < open {
			then.Boot = "1"
		}
		a.State, a.ReadAt = &then, noon.Add(-open)
		*b.recorded().inst("a") = now
	}
	return b
}

func (b *build) routedAt(at time.Time) *build { b.c.Snapshot.Route.At = at; return b }

// rerouted simulates a writer with an old role and a newer route.
func rerouted(b *build) *build {
	b.c.Snapshot.Route.Since = noon.Add(-3 * time.Hour)
	return b.routedAt(noon.Add(-time.Second))
}

func (b *build) tried(step string, count int, first, last time.Duration, err string) *build {
	b.c.RepairAttempts = append(b.c.RepairAttempts,
		failover.RepairAttempt{Step: step, Count: count, First: noon.Add(-first),
			Last: noon.Add(-last), Error: err})
	return b
}

func TestRepairsOfReplication(t *testing.T) {
	start := func(r *policy.Repair) { r.Stopped = policy.StoppedStart }
	off := func(r *policy.Repair) { r.BrokenReplication = false }
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"replication is started after a deadlock", primary("a").replica("b", failedBy(0, 1213)), "start replication on b:3306"},
		{"replication is started after a lock wait timeout", primary("a").replica("b", failedBy(0, 1205)), "start replication on b:3306"},
		{"replication is started after a network error", primary("a").replica("b", failedBy(1158, 0)), "start replication on b:3306"},
		{"replication is started after temporary errors of both threads", primary("a").replica("b", failedBy(2003, 1205)), "start replication on b:3306"},
		{"a damaged relay log is fetched again", primary("a").replica("b", failedBy(0, 1594)), "repoint b:3306 to a:3306"},
		{"also as MySQL says it", primary("a").replica("b", failedBy(0, 13121)), "repoint b:3306 to a:3306"},
		{"a damaged relay log is fetched again after a network error", primary("a").replica("b", failedBy(2003, 1594)), "repoint b:3306 to a:3306"},
		{"a duplicate key is never retried", primary("a").replica("b", failedBy(0, 1062)), ""},
		{"a duplicate key is not retried if the other error is temporary", primary("a").replica("b", failedBy(2003, 1062)), ""},
		{"a missing row is not retried", primary("a").replica("b", failedBy(0, 1032)), ""},
		{"purged logs are not retried", primary("a").replica("b", failedBy(1236, 0)), ""},
		{"purged logs are not retried on MySQL", primary("a").replica("b", failedBy(13114, 0)), ""},
		{"a refused login is not retried", primary("a").replica("b", failedBy(1045, 0)), ""},
		{"an unknown error is not retried", primary("a").replica("b", failedBy(0, 4711)), ""},
		{"a duplicate key is not retried under any policy", primary("a").replica("b", failedBy(0, 1062)).repair(start).noticed("ReplicationBroken", "b", time.Hour), ""},
		{"the policy may say no", primary("a").replica("b", failedBy(0, 1213)).repair(off), ""},
		{"so may a downtime", primary("a").replica("b", failedBy(0, 1213)).downtime("b"), ""},
		{"a relay log with transactions that the source is missing is not discarded", primary("a").replica("b", failedBy(0, 1213), has("0-3-105", "0-1-100")), "save errant transactions of b:3306"},
		{"transactions that the primary wrote after its last reading are not extra", primary("a").replica("b", failedBy(0, 1213), has("0-1-105", "0-1-100")), "start replication on b:3306"},
		{"replication is not started under a dead primary", primary("a").replica("b", failedBy(0, 1213)).replica("c").kill("a"), ""},
		{"a replica of a replica is started", primary("a").replica("b").replica("c", under("b"), failedBy(0, 1213)), "start replication on c:3306"},
		{"replication is started after an intermediate primary was behind", primary("a").replica("b").replica("c", under("b"), failedBy(1236, 0)), "start replication on c:3306"},
		{"also as MySQL says it", primary("a").replica("b").replica("c", under("b"), failedBy(13114, 0)), "start replication on c:3306"},
		{"an intermediate primary is missing what the replica has", primary("a").replica("b").replica("c", under("b"), failedBy(1236, 0), has("0-3-105", "0-3-105")), "save errant transactions of c:3306"},
		{"replication that someone stopped stays stopped", primary("a").replica("b", failedBy(-1, -1)), ""},
		{"one thread has an error, and someone stopped the other one", primary("a").replica("b", failedBy(2003, -1)), ""},
		{"stopped replication is started after a time if the policy says so", primary("a").replica("b", failedBy(-1, -1)).repair(start).noticed("ReplicationStopped", "b", time.Minute), "start replication on b:3306"},
		{"not before", primary("a").replica("b", failedBy(-1, -1)).repair(start).noticed("ReplicationStopped", "b", 59*time.Second), ""},
		{"not in downtime", primary("a").replica("b", failedBy(-1, -1)).repair(start).noticed("ReplicationStopped", "b", time.Hour).downtime("b"), ""},
		{"a replica of an unknown server is not started", primary("a").replica("b", under("x"), failedBy(0, 1213)), ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

func TestRepairsOfTheWriter(t *testing.T) {
	open := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyAlways }
	after := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyRestarted }
	apart := func(r *policy.Repair) { r.Ring = policy.RingBreak }
	own := func(newest string) *build {
		return primary("a", restarted()).replica("b", has("0-1-100", "0-1-100,"+newest)).replica("c").repair(after)
	}
	// keptOut returns an old primary whose errant transactions were saved before the restart of the
	// primary. It has new ones now.
	keptOut := func(newest string) *build {
		return primary("a", restarted()).replica("b").orphan("c", has("", "0-1-100,"+newest)).repair(after).
			rescued("c", "0-3-(101..105)", "").savedAgo(40*time.Minute).watched(2*time.Hour, 2*time.Minute)
	}
	rolledBack := func(to topology.Addr, ago time.Duration) *build {
		return primary("a", readOnly(), with(func(st *topology.State) {
			st.Uptime = topology.Duration(2 * time.Hour)
		})).replica("b").repair(after).
			last(&failover.Recovery{Intent: failover.Intent{ID: "main-9", From: to, To: at("c")}, Outcome: failover.RolledBack,
				To:      to,
				EndedAt: noon.Add(-ago)})
	}
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"a read-only primary stays closed by default", primary("a", readOnly()).replica("b"), ""},
		{"a read-only primary is opened if the policy says so", primary("a", readOnly()).replica("b").repair(open), "set a:3306 writable"},
		{"a read-only primary without replicas is opened", primary("a", readOnly()).repair(open), "set a:3306 writable"},
		{"a primary is opened after a restart", primary("a", restarted()).replica("b").repair(after), "set a:3306 writable"},
		{"a primary is opened after a restart and a change of the readers", rerouted(primary("a", restarted()).replica("b").repair(after)), "set a:3306 writable"},
		{"a late statement closed it, just after a roll-back", rolledBack(at("a"), 70*time.Second).watched(time.Hour, 20*time.Second), "set a:3306 writable"},
		{"a statement closed it long after a roll-back", rolledBack(at("a"), 2*time.Minute).watched(time.Hour, 20*time.Second), ""},
		{"a late statement closed it before the leader read it", rolledBack(at("a"), 70*time.Second).watched(time.Hour, 71*time.Second), "set a:3306 writable"},
		{"another leader saw the roll-back", rolledBack(at("a"), 70*time.Second).watched(time.Minute, 0), "set a:3306 writable"},
		{"there was no leader for long after the roll-back", rolledBack(at("a"), time.Hour).watched(time.Minute, 0), ""},
		{"it restarted before the roll-back that opened it", rerouted(primary("a", restarted()).replica("b").repair(after)).
			last(&failover.Recovery{Intent: failover.Intent{ID: "main-9", From: at("a"), To: at("c")},
				Outcome: failover.RolledBack, To: at("a"),
				EndedAt: noon.Add(-30 * time.Minute)}).ledger(at("a"), func(r *failover.Record) { r.Run = "2" }).watched(0, 0), ""},
		{"the roll-back was to another primary", rolledBack(at("b"), 70*time.Second).watched(time.Hour, 20*time.Second), ""},
		{"someone closed it without a restart", primary("a", readOnly(), with(func(st *topology.State) { st.Uptime = topology.Duration(2 * time.Hour) })).replica("b").repair(after), ""},
		{"someone closed it after the restart", primary("a", restarted()).replica("b").repair(after).watched(time.Hour, 30*time.Second), ""},
		{"it was open before the restart", primary("a", restarted()).replica("b").repair(after).watched(time.Hour, 61*time.Second), "set a:3306 writable"},
		{"a new leader accepts a recent restart", primary("a", restarted()).replica("b").repair(after).watched(0, 0), "set a:3306 writable"},
		{"a new leader does not accept an old restart", primary("a", restarted(), with(func(st *topology.State) { st.Boot, st.Uptime = "2", topology.Duration(11*time.Minute) })).replica("b").repair(after).watched(0, 0), ""},
		{"another server accepts writes", primary("a", readOnly()).replica("b").orphan("c", writable()).repair(open), "set c:3306 read-only"},
		{"another server may accept writes", primary("a", readOnly()).replica("b").replica("c", gone()).repair(open), ""},
		{"a dead server takes no writes", primary("a", readOnly()).replica("b").replica("c").kill("c").repair(open), "set a:3306 writable"},
		{"the primary is missing what a replica received", primary("a", readOnly()).replica("b", has("0-1-101", "0-1-100")).repair(open), ""},
		{"the primary is missing what a dead replica had", primary("a", readOnly()).replica("b").replica("c", has("0-1-101", "0-1-101")).kill("c").repair(open), ""},
		{"the primary lacks extra transactions of a replica", own("0-2-101"), "save errant transactions of b:3306"},
		{"the extra transactions were saved before the primary was seen writable", own("0-2-101").rescued("b", "0-2-101", "").savedAgo(2*time.Minute).watched(time.Hour, 90*time.Second), "set a:3306 writable"},
		{"the extra transactions were saved before a restart, and it may have been closed before", own("0-2-101").rescued("b", "0-2-101", "").savedAgo(2 * time.Minute), ""},
		{"the extra transactions were saved after the restart, so the primary may have lost them", own("0-2-101").rescued("b", "0-2-101", "").savedAgo(30 * time.Second), ""},
		{"the extra transactions were saved about when it restarted", own("0-2-101").rescued("b", "0-2-101", "").savedAgo(time.Minute + time.Millisecond), ""},
		{"the extra transactions were saved after the restart, and it accepted writes later", own("0-2-101").repair(open).rescued("b", "0-2-101", "").savedAgo(30*time.Second).watched(time.Hour, 10*time.Second), "set a:3306 writable"},
		{"the extra transactions were not saved completely", own("0-2-101").rescued("b", "0-2-101", "TRUNCATED").savedAgo(2 * time.Minute), ""},
		{"the replica has more extra transactions than were saved", own("0-2-103").rescued("b", "0-2-101", "").savedAgo(2 * time.Minute), "save errant transactions of b:3306"},
		{"the extra transactions of another server were saved", own("0-2-101").rescued("c", "0-2-101", "").savedAgo(2 * time.Minute), "save errant transactions of b:3306"},
		{"the saved transactions of an old primary do not keep it closed", primary("a", restarted()).replica("b").orphan("c", has("", "0-1-100,0-3-105")).repair(after).rescued("c", "0-3-105", "").savedAgo(time.Hour).watched(2*time.Hour, 2*time.Minute), "set a:3306 writable"},
		{"later transactions of the old primary do not keep it closed", keptOut("0-3-190"), "set a:3306 writable, save errant transactions of c:3306"},
		{"later transactions of an old primary that is dead do not keep it closed", keptOut("0-3-190").kill("c"), "set a:3306 writable"},
		{"transactions of another server on the old primary keep it closed", keptOut("0-3-105,0-2-190"), "save errant transactions of c:3306"},
		{"transactions that the primary may have lost keep it closed", keptOut("0-3-105").change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-90") }), "save errant transactions of c:3306"},
		{"the primary took its role after the transactions were saved", keptOut("0-3-190").since(30 * time.Minute), "save errant transactions of c:3306"},
		{"not in downtime", primary("a", readOnly()).replica("b").downtime("a").repair(open), ""},
		{"a replica of another cluster is not opened", primary("a", readOnly(), feeds("x")).replica("b").repair(open), ""},
		{"a primary that replicates from its own replica stays read-only", ring().change("a", func(st *topology.State) { st.ReadOnly = true }).repair(open), ""},
		{"a primary that replicates from its own writable replica is not opened", ring().change("a", func(st *topology.State) { st.ReadOnly = true }).change("b", func(st *topology.State) { st.ReadOnly = false }).repair(open), "set b:3306 read-only"},
		{"a ring stays by default", ring(), ""},
		{"a ring is taken apart if the policy says so", ring().repair(apart), "detach a:3306"},
		{"a ring is not taken apart while the other primary has more", ring().repair(apart).change("b", func(st *topology.State) { st.Executed = gtid.MustParse("0-2-101") }), "save errant transactions of b:3306"},
		{"a ring is taken apart after the other primary is closed", ring().repair(apart).change("b", func(st *topology.State) { st.ReadOnly = false }), "set b:3306 read-only"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			if tt.b.c.Policy.Repair.ReadOnlyPrimary == policy.ReadOnlyNever || tt.b.inst("a").State.Writable() {
				return
			}
			sentence := diagnosis.ReadOnlyPrimary(tt.b.assessed())
			opened := strings.Contains(tt.want, " writable")
			if opened == strings.Contains(sentence, "Remora will not make the primary writable: ") {
				t.Errorf("the finding says %q", sentence)
			}
		})
	}
}

func TestAReplicaReconnectsOnlyIfItsSourceHasClosedTheConnection(t *testing.T) {
	silent := func(d time.Duration, listed ...topology.Addr) *build {
		return primary("a").replica("b").replica("c").
			change("a", func(st *topology.State) { st.Replicas = listed }).
			change("c", func(st *topology.State) {
				st.Sources[0].Silence, st.ReportedAs = (*topology.Duration)(&d), at("c")
			})
	}
	lostAnd := func(change func(*topology.State)) *build { return silent(time.Minute, at("b")).change("c", change) }
	sameID := func(st *topology.State) { st.ServerID = 7 }
	lost := func() *build { return silent(6*time.Second, at("b")) }
	for name, tt := range map[string]struct {
		b    *build
		want bool
	}{
		"the source lists only the other replica": {lost(), true},
		"the silence is short":                    {silent(time.Second, at("b")), false},
		"the source is sending a large event":     {silent(time.Minute, at("b"), at("c")), false},
		"a replica has no report_host":            {lostAnd(func(st *topology.State) { st.ReportedAs = "" }), false},
		"two replicas have the same report_host":  {lostAnd(func(st *topology.State) { st.ReportedAs = at("b") }), false},
		"the source sends no heartbeats":          {lostAnd(func(st *topology.State) { st.Sources[0].Heartbeat = 0 }), false},
		"a transaction is arriving":               {lostAnd(func(st *topology.State) { st.Sources[0].PartialTransaction = true }), false},
		"a replica has an unknown name":           {silent(time.Minute, at("x")), false},
		"it would disconnect the other replica":   {lostAnd(sameID).change("b", sameID), false},
		"the source is down":                      {lost().kill("a"), false},
		"the replica is in downtime":              {lost().downtime("c"), false},
		"the policy forbids it":                   {lost().repair(func(r *policy.Repair) { r.BrokenReplication = false }), false},
		"a restart could discard the relay log": {
			lost().change("c", func(st *topology.State) { st.Sources[0].SQL = topology.ThreadNo }), false},
	} {
		steps := repair.Repairs(tt.b.assessed())
		if slices.ContainsFunc(steps, func(s failover.Step) bool { return s.Reconnect }) != tt.want {
			t.Errorf("%s: repairs are %v", name, steps)
		}
	}
}

func TestRepairsByPolicy(t *testing.T) {
	far := func(b *build) *build {
		for name, place := range map[string]string{"a": "west", "b": "east", "c": "east", "d": "east"} {
			b.rule(name, policy.ServerRule{DataCenter: place})
		}
		return b
	}
	chain := func() *build { return primary("a").replica("b").replica("c", under("b")).replica("d") }
	// half is a MySQL server without super_read_only, so that some accounts can write.
	half := with(func(st *topology.State) { st.Flavor, st.ReadOnly, st.SuperReadOnly = "mysql", true, false })
	extra := has("0-3-105", "0-3-105")
	own := has("0-1-100", "0-1-100,7-3-20")
	theirs := with(func(st *topology.State) { st.Replicas = []topology.Addr{"x:3306"} })
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"read_only alone is not enough for an old primary", primary("a").replica("b").orphan("c", half), "set c:3306 read-only"},
		{"read_only alone is not enough for an old primary with extra transactions", primary("b").replica("d").orphan("a").downtime("a").replica("c", under("a"), half, extra), "set c:3306 read-only"},
		{"a replica that serves reads keeps its sessions", primary("a").replica("b").replica("c", half, extra), "save errant transactions of c:3306"},
		{"the policy does not close replicas", primary("b").replica("d").orphan("a").downtime("a").replica("c", under("a"), half, extra).repair(func(r *policy.Repair) { r.WritableReplica = false }), "save errant transactions of c:3306"},
		{"it is for a replica that is well", primary("a").replica("b").replica("c", half), ""},
		{"and in downtime", primary("a").replica("b").orphan("c", half).downtime("c"), ""},
		{"a writable replica may be left", primary("a").replica("b", writable()).repair(func(r *policy.Repair) { r.WritableReplica = false }), ""},
		{"nor is the primary of another cluster closed", primary("a").replica("b").replica("c", writable(), own, theirs), ""},
		{"one without replicas of its own is taken for a member", primary("a").replica("b").replica("c", writable(), own), "set c:3306 read-only"},
		{"one that serves reads is none", primary("a").replica("b").replica("c", writable(), own, theirs).serving("b", "c"), "set c:3306 read-only"},
		{"nor one that only has what another primary wrote", primary("a").replica("b").replica("c", writable(), has("0-9-105", "0-9-105"), theirs), "set c:3306 read-only"},
		{"a second writer never", primary("a").replica("b").orphan("c", writable()).repair(func(r *policy.Repair) { r.WritableReplica = false }), "set c:3306 read-only"},
		{"a wrong source may be left", primary("b").replica("c", under("a")).orphan("a").kill("a").repair(func(r *policy.Repair) { r.WrongSource = false }), ""},
		{"orphans may be left", chain().kill("b").repair(func(r *policy.Repair) { r.Orphans = false }), ""},
		{"orphans go to the primary", chain().kill("b"), "repoint c:3306 to a:3306"},
		{"or to a sibling of the dead one at their place", far(chain()).kill("b"), "repoint c:3306 to d:3306"},
		{"if it has data at all", far(chain()).kill("b").emptied("d"), "repoint c:3306 to a:3306"},
		{"if it has all that they have", far(primary("a").replica("b").replica("c", under("b")).replica("d", has("0-1-99", "0-1-99"))).kill("b"), "repoint c:3306 to a:3306"},
		{"keeps a log", far(primary("a").replica("b").replica("c", under("b")).replica("d", with(func(st *topology.State) { st.LogReplicaUpdates = false }))).kill("b"), "repoint c:3306 to a:3306"},
		{"and replicates", far(primary("a").replica("b").replica("c", under("b")).replica("d", failedBy(0, 1062))).kill("b"), "repoint c:3306 to a:3306"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

// A primary that becomes writable again must wait for acknowledgements as before.
func TestAPrimaryBecomesWritableWithItsSemiSync(t *testing.T) {
	open := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyAlways }
	if steps := repair.Repairs(assess.Of(&primary("a", readOnly()).replica("b").repair(open).c)); len(steps) != 1 ||
		steps[0].SemiSync != nil {
		t.Errorf("async: %+v", steps)
	}
	b := primary("a", readOnly()).replica("b").semiSync(1).repair(open)
	if steps := repair.Repairs(b.assessed()); len(steps) != 1 || !steps[0].SemiSync.Source ||
		steps[0].SemiSync.WaitCount != 1 {
		t.Errorf("semi-sync: %+v", steps)
	}
}

// With durability: async, the step says which transactions may be lost after a restart.
func TestTheRepairOfAReadOnlyPrimaryReportsPossibleLoss(t *testing.T) {
	open := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyAlways }
	for _, tt := range []struct {
		name string
		b    *build
		want bool
	}{
		{"a restart may have lost unsynced transactions", primary("a", restarted()).replica("b"), true},
		{"no loss without a restart", primary("a", readOnly(), with(func(st *topology.State) { st.Uptime = topology.Duration(2 * time.Hour) })).replica("b"), false},
		{"no loss with semi-sync", primary("a", restarted()).replica("b").semiSync(1), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			steps := repair.Repairs(assess.Of(&tt.b.repair(open).c))
			if len(steps) != 1 || strings.Contains(steps[0].Reason, "not flushed to disk may be lost") != tt.want {
				t.Errorf("repairs: %+v", steps)
			}
		})
	}
}

// A repair without success is repeated only a few times.
func TestRepairsAreBounded(t *testing.T) {
	const step = "start replication on b:3306"
	broken := func() *build { return primary("a").replica("b", failedBy(0, 1213)).replica("c") }
	fence := func() *build { return primary("a").replica("b", writable()) }
	tests := []struct {
		name    string
		b       *build
		due     bool
		failing bool
	}{
		{"the first attempt is made at once", broken(), true, false},
		{"the second attempt is made after a wait", broken().tried(step, 1, 2*time.Second, 2*time.Second, ""), true, false},
		{"not before", broken().tried(step, 1, 1900*time.Millisecond, 1900*time.Millisecond, ""), false, false},
		{"the third attempt is made after twice the wait", broken().tried(step, 2, 6*time.Second, 4*time.Second, ""), true, false},
		{"the third attempt is not made earlier", broken().tried(step, 2, 5*time.Second, 3*time.Second, ""), false, false},
		{"no attempt is made after the last one", broken().tried(step, 5, 9*time.Minute, 8*time.Minute, "refused"), false, true},
		{"a new attempt is made when the window is over", broken().tried(step, 5, 10*time.Minute, 9*time.Minute, "refused"), true, false},
		{"attempts for another replica do not count", broken().tried("start replication on c:3306", 5, time.Minute, time.Second, ""), true, false},
		{"attempts to close a writable replica never end", fence().tried("set b:3306 read-only", 50, time.Minute, 2*time.Second, "refused"), true, true},
		{"attempts to close a writable replica have a constant wait", fence().tried("set b:3306 read-only", 50, time.Minute, time.Second, "refused"), false, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.b.assessed()
			wanted := repair.WantedRepairs(f)
			if len(wanted) != 1 {
				t.Fatalf("repairs are %q", failover.Stage(wanted))
			}
			if got := repair.Due(tt.b.assessed(), wanted[0]); got != tt.due {
				t.Errorf("due is %v, want %v", got, tt.due)
			}
			found := strings.Contains(strings.Join(codes(tt.b), " "), "RepairFailing b")
			if found != tt.failing {
				t.Errorf("found %q", codes(tt.b))
			}
			if listed := len(repair.Repairs(f)) == 1; listed != (tt.due || !tt.failing ||
				wanted[0].Act == failover.SetReadOnly) {
				t.Errorf("listed is %v", listed)
			}
		})
	}
}

func TestAnIntermediatePrimaryHasASuccessorOnlyWhenItsReplicasReplicate(t *testing.T) {
	connecting, stopped := threads(topology.ThreadConnecting, topology.ThreadYes), failedBy(-1, -1)
	dead := func(c, d []option) *build {
		return primary("a").replica("b").replica("c", c...).replica("d", d...).kill("b")
	}
	for _, tt := range []struct {
		name       string
		b          *build
		want       topology.Addr
		isComplete bool
	}{
		{"both replicate", dead(nil, nil), at("a"), true},
		{"both are connecting", dead([]option{connecting}, []option{connecting}), "", false},
		{"one has the source, but has not started", dead(nil, []option{stopped}), at("a"), false},
		{"an operator has stopped one", dead(nil, []option{stopped}).held("d", failover.MoveStop, at("a")), at("a"), true},
		{"one cannot be moved", dead(nil, []option{under("b")}), at("a"), true},
		{"none can be moved", dead([]option{under("b")}, []option{under("b")}), "", true},
	} {
		got, isComplete := repair.Successor(tt.b.assessed(), at("b"), []topology.Addr{at("c"), at("d")})
		if got != tt.want || isComplete != tt.isComplete {
			t.Errorf("%s: got %q and %t, want %q and %t", tt.name, got, isComplete, tt.want, tt.isComplete)
		}
	}
}
