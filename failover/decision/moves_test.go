package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/moves"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// movesOf reads "c>b, stop c".
func movesOf(text string) (list []failover.Move) {
	for one := range strings.SplitSeq(text, ", ") {
		if replica, source, ok := strings.Cut(one, ">"); ok {
			list = append(list, failover.Move{Instance: at(replica), Action: failover.MoveRelocate, Source: at(source)})
			continue
		}
		action, name, _ := strings.Cut(one, " ")
		list = append(list, failover.Move{Instance: at(name), Action: failover.MoveAction(action)})
	}
	return list
}

func (b *build) held(name string, action failover.MoveAction, source topology.Addr) *build {
	b.ledger(at(name), func(r *failover.Record) { r.Manual = failover.ManualState{Action: action, Source: source} })
	return b
}

func TestMovesHaveStepsOrARefusal(t *testing.T) {
	stopped := threads(topology.ThreadNo, topology.ThreadNo)
	star := func(b ...option) *build { return primary("a").replica("b", b...).replica("c") }
	chain := func() *build { return primary("a").replica("b").replica("c", under("b")) }
	observed := star()
	observed.c.Observed = true
	for name, c := range map[string]struct {
		b           *build
		moves, want string // want: the steps, or the rule of the refusal
	}{
		"down: the source must catch up":  {star(), "c>b", "stop_replica c, catch_up b, repoint c"},
		"up: the source has everything":   {chain(), "c>a", "repoint c"},
		"already there":                   {chain(), "c>b", ""},
		"acknowledged transactions stay":  {star().semiSync(1), "c>b", "drain c, catch_up b, repoint c"},
		"exchange a replica and a source": {chain(), "c>a, b>c", "repoint c, stop_replica b, catch_up c, repoint b"},
		"stop":                            {star(), "stop c", "stop_replica c"},
		"stop: the last copy is in the relay log": {primary("a").replica("b", stopped, has("0-1-7", "0-1-5")).
			replica("c", has("0-1-5", "0-1-5")).semiSync(1), "stop b", "catch_up c"},
		"start":                            {star(stopped), "start b", "start_replica b"},
		"detach":                           {star(), "detach c", "stop_replica c, detach c"},
		"attach":                           {star().orphan("d").held("d", failover.MoveDetach, at("a")), "attach d", "repoint d"},
		"attach, the old source is gone":   {star().orphan("d").held("d", failover.MoveDetach, at("x")), "attach d", "repoint d"},
		"attach an unknown orphan":         {star().orphan("d"), "attach d", "no_replica"},
		"detach a source":                  {chain(), "detach b", "replicas"},
		"below itself":                     {star(), "b>b", "cycle"},
		"below its replica":                {chain(), "b>c", "cycle"},
		"a cycle of two moves":             {star(), "c>b, b>c", "cycle"},
		"the primary":                      {star(), "a>b", "target"},
		"unknown source":                   {star(), "c>x", "target"},
		"dead source":                      {star().kill("b"), "c>b", "stale"},
		"dead primary":                     {star().kill("a"), "c>b", "stale"},
		"stopped source":                   {star(stopped), "c>b", "stopped"},
		"delayed source":                   {star(delay(time.Hour)), "c>b", "delayed"},
		"lagging source":                   {star(lag(time.Minute)), "c>b", "lag"},
		"newer source":                     {star(version("11.4.2-MariaDB")), "c>b", "cannot_follow"},
		"source without a log":             {star(with(func(s *topology.State) { s.LogReplicaUpdates = false })), "c>b", "log_bin"},
		"source with errant transactions":  {star(has("0-1-100", "0-1-100,7-2-1")), "c>b", "errant"},
		"replica with errant transactions": {star(has("0-1-100", "0-1-100,7-2-1")), "b>c", "errant"},
		"purged transactions": {star().oracle(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": "a:1-50"}).
			purge("b", "a:1-90"), "c>b", "cannot_follow"},
		"a stopped relay log": {primary("a").replica("b", has("0-1-90", "0-1-90")).
			replica("c", stopped, has("0-1-100", "0-1-80")).semiSync(1), "c>b", "catch_up b, catch_up b, repoint c"},
		"below the other primary":    {primary("a", feeds("b")).replica("b", lag(time.Hour)).replica("c"), "c>b", "lag"},
		"detach a delayed replica":   {star(delay(time.Hour)), "detach b", "channels"},
		"detach prevents a failover": {star().semiSync(1), "detach c", "acknowledgements"},
		"the last acknowledger":      {star().semiSync(1), "stop b, stop c", "acknowledgements"},
		"observe mode":               {observed, "c>b", "observed"},
	} {
		t.Run(name, func(t *testing.T) {
			_, steps, refusal := moves.Plan(assess.Of(&c.b.c), movesOf(c.moves))
			got := xslices.Join(steps, ", ", func(s failover.Step) string { return string(s.Act) + " " + s.Target.Host() })
			if refusal != nil {
				got = refusal.Rule
			}
			if got != c.want {
				t.Errorf("got %q (%v), want %q", got, refusal, c.want)
			}
		})
	}
}

func TestARecoveryLeavesAStoppedReplicaAloneUnlessCommitsNeedIt(t *testing.T) {
	cluster := func() *build {
		return primary("a").replica("b").replica("c", threads(topology.ThreadNo, topology.ThreadNo), has("0-1-5", "0-1-5")).
			held("c", failover.MoveStop, "").rule("c", policy.ServerRule{Promotion: policy.Prefer})
	}
	planned := failover.Request{ID: "r", Kind: failover.KindSwitchover}
	for name, c := range map[string]struct {
		b         *build
		isStarted bool
	}{
		"failover":                      {cluster().kill("a"), false},
		"switchover":                    {cluster().ask(planned), false},
		"switchover with semi-sync":     {cluster().semiSync(1).ask(planned), false},
		"another replica acknowledges":  {cluster().replica("d").semiSync(1).kill("a"), false},
		"no other replica acknowledges": {cluster().semiSync(1).kill("a"), true},
	} {
		steps := slices.Concat(Examine(assess.Of(&c.b.c)).Plan...)
		has := func(act failover.Act, name string) bool {
			return slices.ContainsFunc(steps, func(s failover.Step) bool { return s.Act == act && s.Target == at(name) })
		}
		if !has(failover.Promote, "b") || has(failover.Repoint, "c") != c.isStarted {
			t.Errorf("%s: %v", name, steps)
		}
	}
}

func TestWithoutProxiesAForcedFailoverFirstClosesTheOldPrimary(t *testing.T) {
	b := primary("a").replica("b").ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true})
	b.c.Snapshot.Proxies = nil
	if first := Examine(b.assessed()).Plan[0]; len(first) != 1 || first[0].Act != failover.SetReadOnly ||
		first[0].Optional {
		t.Error(first)
	}
}

func TestThePriorityOfPromotionRules(t *testing.T) {
	backup, later := map[string]string{"role": "backup"}, noon.Add(time.Second)
	p := policy.Default()
	p.Servers = []policy.ServerRule{{Tag: "role=backup", Promotion: policy.MustNot},
		{Tag: "slow", Promotion: policy.PreferNot}}
	for name, c := range map[string]struct {
		x    policy.Properties
		want policy.Promotion
	}{
		"nothing":               {policy.Properties{}, policy.Neutral},
		"query":                 {policy.Properties{Queried: policy.Queried{Promotion: policy.Prefer}}, policy.Prefer},
		"tag before query":      {policy.Properties{Tags: backup, Queried: policy.Queried{Promotion: policy.Prefer}}, policy.MustNot},
		"another value":         {policy.Properties{Tags: map[string]string{"role": "web"}}, policy.Neutral},
		"registered before tag": {policy.Properties{Tags: map[string]string{"slow": "1"}, Promotion: policy.Prefer, PromotionUntil: later}, policy.Prefer},
		"must_not stays":        {policy.Properties{Tags: backup, Promotion: policy.Must, PromotionUntil: later}, policy.MustNot},
		"expired":               {policy.Properties{Promotion: policy.Prefer, PromotionUntil: noon}, policy.Neutral},
	} {
		c.x.Instance = "[::1]:3306"
		own := p.WithProperties([]policy.Properties{c.x}, noon)
		if got := own.Server(c.x.Instance).Promotion; got != c.want || own.Server(at("b")).Promotion != policy.Neutral {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
