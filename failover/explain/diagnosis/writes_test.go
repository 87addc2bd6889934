package diagnosis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func closed3(b *scene.Builder, change func(*topology.Proxy)) *scene.Builder {
	return b.Proxy("s1", change).Proxy("s2", change).Proxy("s3", change)
}

// timingOut turns the refused probes of the primary into timeouts.
func timingOut(b *scene.Builder, isIntermittent bool) *scene.Builder {
	for n := range b.Inst("a").Views {
		v := &b.Inst("a").Views[n]
		v.IsIntermittent = isIntermittent
		if v.Reach == topology.Refused {
			v.Reach, v.Failures = topology.TimedOut, 2
		}
	}
	return b
}

func TestWrites(t *testing.T) {
	three := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c") }
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadNo)
	noAcks := scene.With(func(st *topology.State) { st.SemiSync.Clients = 0 })
	blocked := func(b *scene.Builder) *scene.Builder { noAcks(b, b.Inst("a")); return b }
	denied := func(name string) func(*scene.Builder) *scene.Builder {
		return func(b *scene.Builder) *scene.Builder {
			i := b.Inst(name)
			i.Reach, i.ReadAt = topology.Stuck, scene.Noon.Add(-time.Minute)
			for n := range i.Views {
				i.Views[n].Reach, i.Views[n].Error = topology.Denied, "Error 1045 (28000): Access denied for user 'remora'"
			}
			return b
		}
	}
	for name, tt := range map[string]struct {
		b      *scene.Builder
		want   model.Possible
		cause  string
		action string // "-": no action
	}{
		"all is well": {three(), model.WritesPossible, "", ""},
		"a table is locked": {three().With(func(c *model.Input) {
			c.Heartbeats = model.Heartbeats{Primary: scene.At("a"), LockedWrites: 2}
		}), model.WritesUnknown, "blocking 2 writes", "read a:3306"},
		"a heartbeat hangs": {three().With(func(c *model.Input) {
			c.Heartbeats = model.Heartbeats{Primary: scene.At("a"), Unexplained: "access denied"}
		}), model.WritesUnknown, "access denied", "read a:3306"},
		"one node is cut off": {three().Unreachable("a", "s2"), model.WritesUnknown, "unreachable from s2",
			"read a:3306"},
		"all nodes lose the primary in turn": {timingOut(three().Unreachable("a", "s2"), true), model.WritesUnknown,
			"answers s1, s2 and s3 only at times", "read a:3306, failover b:3306"},
		"a new primary has timed out as a replica": {timingOut(three(), true).
			With(func(c *model.Input) { c.Snapshot.Route.Since = scene.Noon.Add(-time.Second) }), model.WritesPossible, "", ""},
		"the thread pool is blocked": {timingOut(three().Unreachable("a", "s1", "s2", "s3"), false), model.WritesUnknown,
			"accepts connections but answers none", "read a:3306"},
		"it only lacks a replica": {three().Unreachable("b", "s2"), model.WritesPossible, "", ""},
		"a replica is dead":       {three().Kill("c"), model.WritesPossible, "", ""},
		"someone closed the primary": {scene.Primary("a", scene.With(func(st *topology.State) { st.ReadOnly = true })).
			Replica("b"), model.WritesImpossible, "someone must have set it read-only", "set_writable a:3306"},
		"the primary is closed after a restart": {scene.Primary("a", scene.With(func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
		})).Replica("b"),
			model.WritesImpossible, "Remora is making it writable", "wait"},
		"closed and in downtime": {scene.Primary("a", scene.With(func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
		})).Replica("b").Downtime("a"),
			model.WritesImpossible, "is in downtime", "end_downtime a:3306, set_writable a:3306"},
		"offline": {scene.Primary("a", scene.With(func(st *topology.State) { st.OfflineMode = true })).
			Replica("b"), model.WritesImpossible, "offline_mode is on", "read a:3306"},
		"no connection is free": {scene.Primary("a", scene.With(func(st *topology.State) {
			st.Connections, st.MaxConnections = 9, 9
		})).Replica("b"), model.WritesUnknown, "connection limit", "read a:3306"},
		"dead": {three().Kill("a"), model.WritesImpossible, "Remora is failing over", "wait"},
		"dead, failover is manual": {three().Kill("a").Policy(func(p *policy.Policy) { p.Failover = policy.Manual }),
			model.WritesImpossible, "failover: manual", "start_server a:3306, failover b:3306"},
		"dead, in downtime": {three().Kill("a").Downtime("a"), model.WritesImpossible, "in downtime",
			"end_downtime a:3306, failover b:3306"},
		"dead, just after a failover": {three().Kill("a").After(time.Minute), model.WritesImpossible,
			"automatic failover is blocked until 12:09:00 UTC", "acknowledge, failover b:3306"},
		"dead, and nobody to promote": {scene.Primary("a").Replica("b").Kill("a", "b"), model.WritesImpossible,
			"b:3306", "start_server a:3306"},
		"replicas stopped, semi-sync": {blocked(scene.Primary("a").Replica("b", stopped).Replica("c", stopped).SemiSync(1)),
			model.WritesImpossible, "stopped manually on b:3306 and c:3306", "start_replica b:3306 c:3306"},
		"the same on MySQL": {blocked(scene.Primary("a").Replica("b", stopped).SemiSync(1).OnMySQL()),
			model.WritesImpossible, "Waiting does not lose data", "start_replica b:3306"},
		"replicas dead, semi-sync": {blocked(three().SemiSync(1).Kill("b", "c")), model.WritesImpossible,
			"Remora cannot reach b:3306 and c:3306", "start_server b:3306 c:3306"},
		"paused, semi-sync is off on the replica": {blocked(scene.Primary("a").
			Replica("b", scene.With(func(st *topology.State) { st.SemiSync.ReplicaEnabled = false })).SemiSync(1).Paused(0)),
			model.WritesImpossible, "Waiting does not lose data", "resume"},
		"paused, degrade": {blocked(scene.Primary("a").Replica("b").SemiSync(1).Kill("b").Paused(0).
			Policy(func(p *policy.Policy) { p.SemiSync.Blocked = policy.BlockedDegrade })),
			model.WritesImpossible, "the missing replicas, because cluster main is paused by ann", "start_server b:3306"},
		"only the heartbeat waits": {blocked(three().SemiSync(1).Kill("b", "c")).
			Change("a", func(st *topology.State) { st.BinlogFilters, st.SemiSync.Waiting = "binlog_ignore_db=lab", 1 }),
			model.WritesUnknown, "are not affected", "start_server b:3306 c:3306"},
		"clients wait despite a filter": {blocked(three().SemiSync(1).Kill("b", "c")).
			Change("a", func(st *topology.State) { st.BinlogFilters, st.SemiSync.Waiting = "binlog_ignore_db=mysql", 5 }),
			model.WritesImpossible, "Waiting does not lose data", "start_server b:3306 c:3306"},
		"closed, and a replica refuses the login": {denied("b")(scene.Primary("a",
			scene.With(func(st *topology.State) {
				st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
			})).Replica("b")),
			model.WritesImpossible, "might be writable", "read b:3306, force_writable a:3306"},
		"one replica stopped": {scene.Primary("a").Replica("b", stopped).Replica("c").SemiSync(1), model.WritesPossible,
			"", ""},
		"all proxies closed": {closed3(three(), func(p *topology.Proxy) {
			*p = topology.Proxy{Node: p.Node, Seen: p.Seen, Mode: topology.Fenced}
		}), model.WritesImpossible, "s3 is not routing writes", "wait"},
		"one proxy ended": {three().Proxy("s2", func(p *topology.Proxy) { p.ProcessEnded = true }),
			model.WritesPartly, "ProxySQL on s2 is not running", "start_proxy s2"},
		"a proxy was never reached": {three().Proxy("s2", func(p *topology.Proxy) {
			*p = topology.Proxy{Node: "s2", Seen: p.Seen, Hung: true, NeverReached: true,
				Error: "nothing is listening on x:6039"}
		}), model.WritesPartly, "ProxySQL on s2 is not responding: nothing is listening on x:6039",
			"start_proxy s2"},
		"one sidecar is gone": {three().Proxy("s3", func(p *topology.Proxy) { p.LeaseExpired = true }),
			model.WritesUnknown,
			"The sidecar on s3 is not reporting. Clients can write through ProxySQL on the other 2 nodes.", "check_sidecar s3"},
		"a proxy refuses the login": {three().Proxy("s1", func(p *topology.Proxy) { p.Mode, p.LoginRefused = "", true }),
			model.WritesUnknown, "rejects", "read s1"},
		"locked out in a failover": {three().Kill("a").Begin().Tested("b", model.ServerTest{Login: "Access denied"}),
			model.WritesImpossible, "in progress", "read b:3306, wait"},
		"Remora is locked out": {denied("a")(three()), model.WritesUnknown, "Access denied", "read a:3306"},
		"locked out of every database": {denied("a")(denied("b")(denied("c")(three()))), model.WritesUnknown,
			"Access denied", "read a:3306"},
		"locked out, and writes fail": {closed3(denied("a")(three()), func(p *topology.Proxy) {
			p.Failures = []topology.ServerFailure{{Server: scene.At("a"), Writer: true}}
		}), model.WritesImpossible, "cannot connect", "read a:3306, failover b:3306"},
		"locked out, and one proxy fails": {denied("a")(three()).Proxy("s1", func(p *topology.Proxy) {
			p.Failures = []topology.ServerFailure{{Server: scene.At("a"), Writer: true}}
		}), model.WritesPartly, "s1 cannot connect", "read a:3306"},
		"nobody has read the primary": {scene.Primary("a", scene.Gone()).Replica("b"), model.WritesUnknown,
			"No sidecar can currently read", "wait"},
		"a failover is in progress": {three().Kill("a").Begin(), model.WritesImpossible,
			"The failover from a:3306 to b:3306 is in progress", "wait"},
	} {
		t.Run(name, func(t *testing.T) {
			w := explain.Examine(tt.b.Assessed()).Writes
			if w.Possible != tt.want || !strings.Contains(w.Cause, tt.cause) || scene.Actions(w.Actions) != tt.action {
				t.Errorf("%q; %s, %s", scene.Actions(w.Actions), w.Possible, w.Cause)
			}
			d := scene.Decide(tt.b)
			if w.Possible != model.WritesPossible && strings.Contains(d.Message, "nothing to do") {
				t.Errorf("the sentence says that there is nothing to do: %s", d.Message)
			}
		})
	}
}

func TestWritesNeedAProxyButNotEveryAgent(t *testing.T) {
	silentAgent := topology.Proxy{Node: "app1", Agent: true, LeaseExpired: true, Seen: scene.Noon.Add(-time.Minute)}
	for name, c := range map[string]struct {
		needsProxy bool
		proxies    []topology.Proxy
		want       model.Possible
	}{
		"no hostgroups":       {false, nil, model.WritesPossible},
		"no proxy is left":    {true, nil, model.WritesImpossible},
		"an agent has ended":  {true, append(scene.Primary("a").Case.Snapshot.Proxies, silentAgent), model.WritesPossible},
		"only a silent agent": {true, []topology.Proxy{silentAgent}, model.WritesUnknown},
	} {
		b := scene.Primary("a").Replica("b")
		b.Case.NeedsProxy, b.Case.Snapshot.Proxies = c.needsProxy, c.proxies
		if got := explain.Examine(b.Assessed()).Writes; got.Possible != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestTheStatusKnowsWhenASilentProxyIsClosed(t *testing.T) {
	outdated := scene.Three().Confirming()
	outdated.ProxyOf("s2").Writer = scene.At("c")
	for name, c := range map[string]struct {
		b    *scene.Builder
		want model.Possible
	}{
		"one replica is dead":    {scene.Three().Confirming().Kill("c"), model.WritesUnknown},
		"both replicas are dead": {scene.Three().Confirming().Kill("b", "c"), model.WritesPartly},
		"it missed a failover":   {outdated, model.WritesPartly},
	} {
		w := diagnosis.ClientWrites(c.b.Assessed())
		if w.Possible != c.want || strings.Contains(w.Cause, "do not confirm its route") != (c.want == model.WritesPartly) {
			t.Errorf("%s: %s (%s)", name, w.Possible, w.Cause)
		}
	}
}

// A proxy without the leader stays open while a majority of the servers confirms its route.
func TestAnOutageIsUnknownWhileASilentProxyCanKeepItsRoute(t *testing.T) {
	for name, tt := range map[string]struct {
		silent []string
		want   model.Possible
	}{
		"only the primary is silent":          {[]string{"a"}, model.WritesImpossible},
		"a majority of the servers is silent": {[]string{"a", "b"}, model.WritesUnknown},
	} {
		b := scene.Primary("a").Replica("b").Replica("c").Confirming()
		for _, server := range tt.silent {
			b.Freeze(server, time.Minute)
			for n := range b.Inst(server).Views {
				view := &b.Inst(server).Views[n]
				view.Reach, view.Failures = topology.TimedOut, 3
			}
		}
		w := diagnosis.ClientWrites(b.Assessed())
		if w.Possible != tt.want || w.Certainty == model.CertaintyKnown {
			t.Errorf("%s: writes are %q (%s), want %q without certainty: %s", name, w.Possible, w.Certainty, tt.want, w.Cause)
		}
		if names := strings.Contains(w.Affected, "s2"); names != (tt.want == model.WritesUnknown) {
			t.Errorf("%s: affected are %q", name, w.Affected)
		}
	}
}

func TestAHungProxyWithoutItsSidecarNeedsAConfirmation(t *testing.T) {
	b := scene.Three().Kill("a").Begin().Proxy("s2", func(p *topology.Proxy) { p.Hung, p.Silent, p.Epoch = true, true, 0 })
	if got := scene.Actions(explain.Examine(b.Assessed()).Writes.Actions); strings.Count(got, "confirm_fenced s2") != 1 {
		t.Errorf("the advice is %s", got)
	}
}
