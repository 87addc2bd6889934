package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
)

// order lists the candidates, the best first: "b", or "-b log_bin" for a refused one.
func order(b *build) []string {
	var list []string
	for _, c := range promotion.Candidates(b.assessed()) {
		word := c.Addr.Host()
		if !c.Eligible {
			word = "-" + word
			for _, r := range c.Refusals {
				word += " " + r.Rule
			}
		}
		list = append(list, word)
	}
	return list
}

func TestCandidates(t *testing.T) {
	two := func(opts ...option) *build { return primary("a").replica("b", opts...).replica("c") }
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"equal candidates are ordered by address", two(), []string{"b", "c"}},
		{"the candidate that received more goes first, applied or not", two(has("0-1-90", "0-1-90")).change("c", func(st *topology.State) { has("0-1-95", "0-1-80")(nil, &topology.Instance{State: st}) }), []string{"c", "b"}},
		{"a preferred candidate fetches what it lacks", two(has("0-1-90", "0-1-90")).rule("b", policy.ServerRule{Promotion: policy.Prefer}), []string{"b", "c"}},
		{"a neutral candidate fetches what it is missing from one with prefer_not", two(has("0-1-90", "0-1-90")).rule("c", policy.ServerRule{Promotion: policy.PreferNot}), []string{"b", "c"}},
		{"a preferred candidate cannot fetch from a filtered replica", two(has("0-1-90", "0-1-90")).rule("b", policy.ServerRule{Promotion: policy.Prefer}).change("c", func(st *topology.State) { source(&topology.Instance{State: st}).Filters = "replicate_do_db=x" }), []string{"b", "-c filters"}},
		{"a preferred candidate lacks too much to fetch it", two(has("0-1-90", "0-1-90")).rule("b", policy.ServerRule{Promotion: policy.Prefer}).change("c", func(st *topology.State) { has("0-1-99999", "0-1-99999")(nil, &topology.Instance{State: st}) }), []string{"c", "-b lag"}},
		{"the promotion rule decides between equal candidates", two().rule("c", policy.ServerRule{Promotion: policy.Prefer}), []string{"c", "b"}},
		{"after the promotion rule, the data center decides", two().rule("a", policy.ServerRule{DataCenter: "x"}).rule("b", policy.ServerRule{DataCenter: "y"}).rule("c", policy.ServerRule{DataCenter: "x"}).policy(func(p *policy.Policy) { p.DataCenter.Cross = policy.Allow }), []string{"c", "b"}},
		{"another data center is the last resort, even if its replica received more", two(has("0-1-90", "0-1-90")).rule("a", policy.ServerRule{DataCenter: "x"}).rule("b", policy.ServerRule{DataCenter: "x"}).rule("c", policy.ServerRule{DataCenter: "y"}), []string{"b", "c"}},
		{"another data center is forbidden", two().rule("a", policy.ServerRule{DataCenter: "x"}).rule("b", policy.ServerRule{DataCenter: "y"}).policy(func(p *policy.Policy) { p.DataCenter.Cross = policy.Forbid }), []string{"c", "-b data_center"}},
		{"another region is forbidden", two().rule("a", policy.ServerRule{Region: "x"}).rule("b", policy.ServerRule{Region: "y"}), []string{"c", "-b region"}},
		{"after the data center, the lag decides", two(lag(3 * time.Second)), []string{"c", "b"}},
		{"unknown lag is not zero", two(has("0-1-100", "0-1-5"), noLag()).rule("b", policy.ServerRule{Promotion: policy.Prefer}), []string{"c", "-b lag"}},
		{"if the lag is unknown, the last known lag counts", two(has("0-1-100", "0-1-5"), lastLag(15*time.Second, time.Second)), []string{"c", "-b lag"}},
		{"the last known lag does not count when all is applied", two(lastLag(15*time.Second, time.Second)), []string{"b", "c"}},
		{"a stopped SQL thread lags more and more", two(has("0-1-100", "0-1-5"), lastLag(0, time.Hour), threads(topology.ThreadYes, topology.ThreadNo)), []string{"c", "-b stopped_manually lag"}},
		{"a lagging candidate that received more is only a donor", two(has("0-1-100", "0-1-5"), lag(2*time.Hour)).change("c", func(st *topology.State) { has("0-1-99", "0-1-99")(nil, &topology.Instance{State: st}) }), []string{"c", "-b lag"}},
		{"all lag: the lag decides before the promotion rule", primary("a").replica("b", lag(time.Minute)).replica("c", lag(2*time.Minute)).rule("c", policy.ServerRule{Promotion: policy.Prefer}), []string{"b", "c"}},
		{"the only candidate was stopped for long", primary("a").replica("b", has("0-1-90", "0-1-90"), threads(topology.ThreadNo, topology.ThreadNo), lastLag(0, 48*time.Hour)), []string{"-b stopped_manually outdated"}},
		{"the only candidate was stopped for long and is missing nothing", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo), lastLag(0, 48*time.Hour)), []string{"b"}},
		{"the only candidate is missing much, and its lag is unknown", primary("a", has("", "0-1-99999")).replica("b", has("0-1-90", "0-1-90"), noLag()), []string{"-b outdated"}},
		{"the lag of all is unknown: the policy fails", primary("a").replica("b", has("0-1-100", "0-1-95"), noLag()).policy(func(p *policy.Policy) { p.Lag.IfAllLagging = policy.WhenAllFail }), []string{"-b lag"}},
		{"after the lag, the number of transactions to apply decides", two(has("0-1-100", "0-1-90")).change("c", func(st *topology.State) { has("0-1-100", "0-1-95")(nil, &topology.Instance{State: st}) }), []string{"c", "b"}},
		{"must_not", two().rule("b", policy.ServerRule{Promotion: policy.MustNot}), []string{"c", "-b must_not"}},
		{"an ignored server does not appear", two().rule("b", policy.ServerRule{Ignore: true}), []string{"c"}},
		{"no binary log", two(with(func(st *topology.State) { st.LogBin = false })), []string{"c", "-b log_bin"}},
		{"no log of replicated writes", two(with(func(st *topology.State) { st.LogReplicaUpdates = false })), []string{"c", "-b log_bin"}},
		{"a stale reading", two(gone()), []string{"c", "-b stale"}},
		{"filters", two(func(_ *build, i *topology.Instance) { source(i).Filters = "replicate_do_db=x" }), []string{"c", "-b filters"}},
		{"a candidate that ignores a domain does not exclude others", two(has("0-1-101", "0-1-101")).change("b", func(st *topology.State) {
			source(&topology.Instance{State: st}).Filters = "replicate_ignore_domain_ids=1"
		}).
			change("c", func(st *topology.State) { has("0-1-100,1-1-5", "0-1-100,1-1-5")(nil, &topology.Instance{State: st}) }).
			change("a", func(st *topology.State) {
				has("", "0-1-101,1-1-5")(nil, &topology.Instance{State: st})
			}), []string{"c", "-b filters"}},
		{"delayed", two(delay(time.Hour)), []string{"c", "-b delayed"}},
		{"errant", two(has("0-1-100", "0-1-100,0-2-101")), []string{"c", "-b errant"}},
		{"errant, and no other replica could acknowledge", two(has("0-1-100", "0-1-100,0-2-101")).semiSync(1), []string{"-b errant", "-c durability"}},
		{"errant, tolerated", two(has("0-1-100", "0-1-100,0-2-101")).policy(func(p *policy.Policy) { p.Errant = policy.ErrantTolerate }), []string{"b", "c"}},
		{"no GTID positioning", two(func(_ *build, i *topology.Instance) { source(i).GTID = false }), []string{"c", "-b gtid"}},
		{"it cannot apply its relay log", two(has("0-1-100", "0-1-90"), sqlError("1062 duplicate key")), []string{"c", "-b sql_error"}},
		{"a stopped SQL thread is not started", two(has("0-1-100", "0-1-90"), threads(topology.ThreadYes, topology.ThreadNo)), []string{"c", "-b stopped_manually"}},
		{"newer than most", primary("a").replica("b", version("11.4.2-MariaDB")).replica("c").replica("d"), []string{"c", "d", "-b version"}},
		{"an older one that all can replicate from is preferred", primary("a").replica("b").replica("c", version("11.4.2-MariaDB")).replica("d", version("11.4.2-MariaDB")), []string{"b", "c", "d"}},
		{"a newer one where only one other is left", primary("a").replica("b", version("11.4.2-MariaDB")).replica("c", gone()), []string{"b", "-c stale"}},
		{"an old replica does not exclude one with the version of the primary", primary("a", version("11.4.2-MariaDB")).replica("b", version("11.4.2-MariaDB")).replica("c").semiSync(1), []string{"b", "c"}},
		{"MariaDB replicates rows into a log of statements", primary("a").replica("b").replica("c", logs("STATEMENT")), []string{"b", "c"}},
		{"MySQL does not, but one replica with a log of statements excludes nobody", primary("a").replica("b").replica("c", logs("STATEMENT")).onMySQL(), []string{"c", "b"}},
		{"most MySQL replicas have a log of statements", primary("a", logs("STATEMENT")).replica("b").replica("c", logs("STATEMENT")).replica("d", logs("STATEMENT")).onMySQL(), []string{"c", "d", "-b binlog_format"}},
		{"another flavor", two(with(func(st *topology.State) { st.Flavor, st.Version = "mysql", "8.4.3" }), has(uuid("b")+":1-9", uuid("b")+":1-9")), []string{"c", "-b flavor errant"}},
		{"Group Replication chooses for itself", two(with(func(st *topology.State) { st.ManagedBy = "group_replication" })), []string{"c", "-b member"}},
		{"not in this cluster", two(under("x")), []string{"c", "-b no_replica"}},
		{"no replica at all", primary("a").replica("c").orphan("b"), []string{"c", "-b no_replica"}},
		{"one that lags too much", two(lag(time.Minute)), []string{"c", "-b lag"}},
		{"all lag: the policy waits", primary("a").replica("b", lag(time.Minute)).replica("c", lag(2*time.Minute)), []string{"b", "c"}},
		{"all are lagging: the policy fails", primary("a").replica("b", lag(time.Minute)).replica("c", lag(2*time.Minute)).policy(func(p *policy.Policy) { p.Lag.IfAllLagging = policy.WhenAllFail }), []string{"-b lag", "-c lag"}},
		{"semi-sync: no replica could acknowledge", primary("a").replica("b").semiSync(1), []string{"-b durability"}},
		{"in downtime", two().downtime("b"), []string{"c", "-b downtime"}},
		{"a ring changes nothing", ring().rule("c", policy.ServerRule{Promotion: policy.Prefer}), []string{"c", "b"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.kill("a")
			if got := order(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("the order is %q, want %q", got, tt.want)
			}
		})
	}
}

func (b *build) downtime(name string) *build {
	b.c.Downtime = append(b.c.Downtime,
		failover.Downtime{Instance: at(name), Until: noon.Add(time.Hour), Reason: "disk", By: "ann"})
	return b
}

func TestErrantTransactions(t *testing.T) {
	const a, b, x = "00000000-0000-0000-0000-00000000000a", "00000000-0000-0000-0000-00000000000b",
		"00000000-0000-0000-0000-000000000001"
	mysql := func(uuid string) option {
		return with(func(st *topology.State) { st.Flavor, st.Version, st.ServerUUID = "mysql", "8.4.3", uuid })
	}
	old := func(_ *build, i *topology.Instance) { i.ReadAt = noon.Add(-2 * time.Hour) } // before it became primary
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"nothing", primary("a", mysql(a), has("", a+":1-100")).replica("b", mysql(b)), ""},
		{"what the primary wrote after it was read", primary("a", mysql(a), has("", a+":1-100")).replica("b", mysql(b), has(a+":1-103", a+":1-101")), ""},
		{"what the replica wrote", primary("a", mysql(a), has("", a+":1-100")).replica("b", mysql(b), has(a+":1-100", a+":1-100,"+b+":1-2")), b + ":1-2"},
		{"what a third server wrote and the primary lacks", primary("a", mysql(a), has("", a+":1-100")).replica("b", mysql(b), has(a+":1-100", a+":1-100,"+x+":7")), x + ":7"},
		{"what a former primary wrote and the primary has", primary("a", mysql(a), has("", a+":1-100,"+x+":1-50")).replica("b", mysql(b)), ""},
		{"without a reading of the primary: what only it has", primary("a", mysql(a), old, has("", a+":1-100")).replica("b", mysql(b), has(a+":1-100", a+":1-100,"+b+":1-2")).replica("c", mysql(x)), b + ":1-2"},
		{"without it, from elsewhere: the benefit of the doubt", primary("a", mysql(a), old, has("", a+":1-100")).replica("b", mysql(b), has(a+":1-100", a+":1-100,"+x+":7")).replica("c", mysql("c")), ""},
		{"a reading from before other readers were routed, or a roll-back", rerouted(primary("a", mysql(a), old, has("", a+":1-100")).replica("b", mysql(b), has(a+":1-100", a+":1-100,"+x+":7")).replica("c", mysql("c"))), x + ":7"},
		{"MariaDB: a head of its own", primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")), "0-2-(101)"},
		{"MariaDB: hidden behind a later head", primary("a").replica("b", has("0-1-105", "0-1-100,0-2-101")), "0-2-(101)"},
		{"MariaDB: the primary has written on, and the replica waits", primary("a", has("", "0-1-107")).replica("b", has("0-1-100", "0-1-100,0-2-101")), "0-2-(101)"},
		{"MariaDB without strict mode: and the replica goes on", primary("a", has("", "0-1-107")).replica("b", has("0-1-107", "0-1-107,0-2-101"), with(func(st *topology.State) { st.GTIDStrict = false })), "0-2-(101)"},
		{"MariaDB: an old server that the restored primary does not know", primary("a").replica("b", has("0-1-100", "0-1-100,0-9-50")), ""},
		{"a write on the other server of a ring", ring().change("b", func(st *topology.State) { has("0-1-100", "0-1-100,0-2-101")(nil, &topology.Instance{State: st}) }), "0-2-(101)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.b.assessed()
			if got := f.Server(at("b")).Errant.String(); got != tt.want {
				t.Errorf("errant is %q, want %q", got, tt.want)
			}
		})
	}
}

func TestARefusalIsASentenceAndSaysWhatWouldChangeIt(t *testing.T) {
	c := promotion.Candidates(assess.Of(&primary("a").replica("b", delay(time.Hour)).kill("a").c))[0]
	if got := c.Refusals[0].String(); !strings.Contains(got,
		"b:3306 is configured with a replication delay of 1h0m0s; remove the replication delay") {
		t.Error(got)
	}
}

// An empty transaction with the GTID of one that changed rows hides different data. Replication
// stops there later. So Remora must not advise it.
func TestTheAdviceForErrantTransactionsIsDiscardOrClone(t *testing.T) {
	b := primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101"))
	c := promotion.Candidates(b.assessed())[0]
	advice := c.Refusals[0].Remedy
	if !strings.Contains(advice, "remora rejoin main b:3306 --discard --dry-run") || !strings.Contains(advice, "--clone") {
		t.Errorf("the advice is %q", advice)
	}
	for _, r := range promotion.Rules() {
		if strings.Contains(r.Remedy, "inject") {
			t.Errorf("%s advises: %s", r.Name, r.Remedy)
		}
	}
}
