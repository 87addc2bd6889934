package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func closed3(b *build, change func(*topology.Proxy)) *build {
	return b.proxy("s1", change).proxy("s2", change).proxy("s3", change)
}

func TestWrites(t *testing.T) {
	three := func() *build { return primary("a").replica("b").replica("c") }
	stopped := threads(topology.ThreadNo, topology.ThreadNo)
	noAcks := with(func(st *topology.State) { st.SemiSync.Clients = 0 })
	blocked := func(b *build) *build { noAcks(b, b.inst("a")); return b }
	denied := func(name string) func(*build) *build {
		return func(b *build) *build {
			i := b.inst(name)
			i.Reach, i.ReadAt = topology.Stuck, noon.Add(-time.Minute)
			for n := range i.Views {
				i.Views[n].Reach, i.Views[n].Error = topology.Denied, "Error 1045 (28000): Access denied for user 'remora'"
			}
			return b
		}
	}
	for name, tt := range map[string]struct {
		b      *build
		want   failover.Possible
		cause  string
		action string // "-": no action
	}{
		"all is well":       {three(), failover.WritesPossible, "", ""},
		"a table is locked": {three().with(func(c *failover.Case) { c.Heartbeats = failover.Heartbeats{Primary: at("a"), LockedWrites: 2} }), failover.WritesUnknown, "blocking 2 writes", "investigate a:3306"},
		"a heartbeat hangs": {three().with(func(c *failover.Case) {
			c.Heartbeats = failover.Heartbeats{Primary: at("a"), Unexplained: "access denied"}
		}), failover.WritesUnknown, "access denied", "investigate a:3306"},
		"one node is cut off":        {three().unreachable("a", "s2"), failover.WritesUnknown, "unreachable from s2", "investigate a:3306"},
		"it only lacks a replica":    {three().unreachable("b", "s2"), failover.WritesPossible, "", ""},
		"a replica is dead":          {three().kill("c"), failover.WritesPossible, "", ""},
		"someone closed the primary": {primary("a", with(func(st *topology.State) { st.ReadOnly = true })).replica("b"), failover.WritesImpossible, "someone must have set it read-only", "set_writable a:3306"},
		"the primary is closed after a restart": {primary("a", with(func(st *topology.State) { st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute) })).replica("b"),
			failover.WritesImpossible, "Remora is making it writable", "wait"},
		"closed and in downtime": {primary("a", with(func(st *topology.State) { st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute) })).replica("b").downtime("a"),
			failover.WritesImpossible, "is in downtime", "end_downtime a:3306, set_writable a:3306"},
		"offline":                     {primary("a", with(func(st *topology.State) { st.OfflineMode = true })).replica("b"), failover.WritesImpossible, "offline_mode is on", "fix a:3306"},
		"no connection is free":       {primary("a", with(func(st *topology.State) { st.Connections, st.MaxConnections = 9, 9 })).replica("b"), failover.WritesUnknown, "connection limit", "fix a:3306"},
		"dead":                        {three().kill("a"), failover.WritesImpossible, "Remora is failing over", "wait"},
		"dead, failover is manual":    {three().kill("a").policy(func(p *policy.Policy) { p.Failover = policy.Manual }), failover.WritesImpossible, "failover: manual", "start_server a:3306, failover b:3306"},
		"dead, in downtime":           {three().kill("a").downtime("a"), failover.WritesImpossible, "in downtime", "end_downtime a:3306, failover b:3306"},
		"dead, just after a failover": {three().kill("a").after(time.Minute), failover.WritesImpossible, "automatic failover is blocked until 12:09:00 UTC", "acknowledge, failover b:3306"},
		"dead, and nobody to promote": {primary("a").replica("b").kill("a", "b"), failover.WritesImpossible, "b:3306", "start_server a:3306"},
		"replicas stopped, semi-sync": {blocked(primary("a").replica("b", stopped).replica("c", stopped).semiSync(1)), failover.WritesImpossible, "stopped manually on b:3306 and c:3306", "start_replica b:3306 c:3306"},
		"the same on MySQL":           {blocked(primary("a").replica("b", stopped).semiSync(1).onMySQL()), failover.WritesImpossible, "Waiting does not lose data", "start_replica b:3306"},
		"replicas dead, semi-sync":    {blocked(three().semiSync(1).kill("b", "c")), failover.WritesImpossible, "Remora cannot reach b:3306 and c:3306", "start_server b:3306 c:3306"},
		"paused, semi-sync is off on the replica": {blocked(primary("a").replica("b", with(func(st *topology.State) { st.SemiSync.ReplicaEnabled = false })).semiSync(1).paused(0)),
			failover.WritesImpossible, "Waiting does not lose data", "resume"},
		"paused, degrade": {blocked(primary("a").replica("b").semiSync(1).kill("b").paused(0).policy(func(p *policy.Policy) { p.SemiSync.Blocked = policy.BlockedDegrade })),
			failover.WritesImpossible, "degrade semi-sync, because cluster main is paused by ann", "start_server b:3306"},
		"only the heartbeat waits": {blocked(three().semiSync(1).kill("b", "c")).change("a", func(st *topology.State) { st.BinlogFilters, st.SemiSync.Waiting = "binlog_ignore_db=lab", 1 }),
			failover.WritesUnknown, "are not affected", "start_server b:3306 c:3306"},
		"clients wait despite a filter": {blocked(three().semiSync(1).kill("b", "c")).change("a", func(st *topology.State) { st.BinlogFilters, st.SemiSync.Waiting = "binlog_ignore_db=mysql", 5 }),
			failover.WritesImpossible, "Waiting does not lose data", "start_server b:3306 c:3306"},
		"closed, and a replica refuses the login": {denied("b")(primary("a", with(func(st *topology.State) { st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute) })).replica("b")),
			failover.WritesImpossible, "might be writable", "fix b:3306, force_writable a:3306"},
		"one replica stopped": {primary("a").replica("b", stopped).replica("c").semiSync(1), failover.WritesPossible, "", ""},
		"all proxies closed":  {closed3(three(), func(p *topology.Proxy) { *p = topology.Proxy{Node: p.Node, Seen: p.Seen, Mode: topology.Fenced} }), failover.WritesImpossible, "s3 is not routing writes", "wait"},
		"one proxy ended":     {three().proxy("s2", func(p *topology.Proxy) { p.ProcessEnded = true }), failover.WritesPartly, "ProxySQL on s2 is not running", "start_proxy s2"},
		"a proxy was never reached": {three().proxy("s2", func(p *topology.Proxy) {
			*p = topology.Proxy{Node: "s2", Seen: p.Seen, Hung: true, NeverReached: true,
				Error: "nothing is listening on x:6039"}
		}), failover.WritesPartly, "ProxySQL on s2 is not responding: nothing is listening on x:6039",
			"start_proxy s2"},
		"one sidecar is gone":          {three().proxy("s3", func(p *topology.Proxy) { p.LeaseExpired = true }), failover.WritesUnknown, "The sidecar on s3 is not reporting. Clients can write through ProxySQL on the other 2 nodes.", "check_sidecar s3"},
		"a proxy refuses the login":    {three().proxy("s1", func(p *topology.Proxy) { p.Mode, p.LoginRefused = "", true }), failover.WritesPartly, "rejects", "fix s1"},
		"locked out in a failover":     {three().kill("a").begin().test("b", failover.ServerTest{Login: "Access denied"}), failover.WritesImpossible, "in progress", "fix b:3306, wait"},
		"Remora is locked out":         {denied("a")(three()), failover.WritesUnknown, "Access denied", "fix a:3306"},
		"locked out of every database": {denied("a")(denied("b")(denied("c")(three()))), failover.WritesUnknown, "Access denied", "fix a:3306"},
		"locked out, and writes fail": {closed3(denied("a")(three()), func(p *topology.Proxy) {
			p.Failures = []topology.ServerFailure{{Server: at("a"), Writer: true, Errno: 1290}}
		}), failover.WritesImpossible, "is getting error 1290", "fix a:3306, failover b:3306"},
		"locked out, and one proxy fails": {denied("a")(three()).proxy("s1", func(p *topology.Proxy) {
			p.Failures = []topology.ServerFailure{{Server: at("a"), Writer: true}}
		}), failover.WritesPartly, "s1 cannot connect", "fix a:3306"},
		"nobody has read the primary": {primary("a", gone()).replica("b"), failover.WritesUnknown, "No sidecar can currently read", "wait"},
		"a failover is in progress":   {three().kill("a").begin(), failover.WritesImpossible, "The failover from a:3306 to b:3306 is in progress", "wait"},
	} {
		t.Run(name, func(t *testing.T) {
			w := Examine(tt.b.assessed()).Writes
			if w.Possible != tt.want || !strings.Contains(w.Cause, tt.cause) || todo(w.Actions) != tt.action {
				t.Errorf("%q; %s, %s", todo(w.Actions), w.Possible, w.Cause)
			}
			d := decide(tt.b)
			if w.Possible != failover.WritesPossible && strings.Contains(d.Message, "nothing to do") {
				t.Errorf("the sentence says that there is nothing to do: %s", d.Message)
			}
		})
	}
}

// after simulates a failover that ended d ago.
func (b *build) after(d time.Duration) *build {
	endRecovery(&b.c, &failover.Recovery{Intent: failover.Intent{ID: "main-5", Kind: failover.KindFailover, From: at("z"),
		To: at("a")}, Outcome: failover.Succeeded,
		To: at("a"), EndedAt: noon.Add(-d)})
	return b
}

// ahead simulates a primary with more transactions than its replicas had received at their last
// readings.
func ahead(b *build) *build {
	return b.change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-120") })
}

func TestWhatPreventsTheNextFailover(t *testing.T) {
	deaf := threads(topology.ThreadNo, topology.ThreadYes)
	for name, tt := range map[string]struct {
		b    *build
		want string // the rules
	}{
		"nothing":   {primary("a").replica("b"), ""},
		"semi-sync": {primary("a").replica("b").replica("c").semiSync(1), ""},
		"the primary was read after its replicas": {ahead(primary("a").replica("b").replica("c").semiSync(1)), ""},
		"the same on MySQL":                       {ahead(primary("a").replica("b").replica("c").semiSync(1).onMySQL()), ""},
		"no replica receives that":                {ahead(primary("a").replica("b", deaf).replica("c", deaf).semiSync(1)), "durability"},
		"the policy":                              {primary("a").replica("b").policy(func(p *policy.Policy) { p.Failover = policy.Manual }), "manual"},
		"a downtime":                              {primary("a").replica("b").downtime("a"), "downtime"},
		"soon after a failover":                   {primary("a").replica("b").after(time.Minute), "anti_flap"},
		"long after a failover":                   {primary("a").replica("b").after(time.Hour), ""},
		"no replica":                              {primary("a"), "no_candidate"},
		"all in downtime":                         {primary("a").replica("b").downtime("b"), "no_candidate downtime"},
	} {
		t.Run(name, func(t *testing.T) {
			var rules []string
			held := Examine(tt.b.assessed()).Blockers
			for _, r := range held {
				rules = append(rules, r.Rule)
			}
			if got := strings.Join(rules, " "); got != tt.want {
				t.Errorf("%q, want %q: %+v", got, tt.want, held)
			}
		})
	}
}

func TestWritesNeedAProxyButNotEveryAgent(t *testing.T) {
	silentAgent := topology.Proxy{Node: "app1", Agent: true, LeaseExpired: true, Seen: noon.Add(-time.Minute)}
	for name, c := range map[string]struct {
		needsProxy bool
		proxies    []topology.Proxy
		want       failover.Possible
	}{
		"no hostgroups":       {false, nil, failover.WritesPossible},
		"no proxy is left":    {true, nil, failover.WritesImpossible},
		"an agent has ended":  {true, append(primary("a").c.Snapshot.Proxies, silentAgent), failover.WritesPossible},
		"only a silent agent": {true, []topology.Proxy{silentAgent}, failover.WritesUnknown},
	} {
		b := primary("a").replica("b")
		b.c.NeedsProxy, b.c.Snapshot.Proxies = c.needsProxy, c.proxies
		if got := Examine(b.assessed()).Writes; got.Possible != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
