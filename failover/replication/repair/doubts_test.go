package repair_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

// change is what happens to the server b between two readings.
type change = scene.Option

func both(changes ...change) change {
	return func(b *scene.Builder, i *topology.Server) {
		for _, change := range changes {
			change(b, i)
		}
	}
}

func onSource(set func(*topology.Source)) change {
	return func(_ *scene.Builder, i *topology.Server) { set(scene.Source(i)) }
}

func inCluster(set func(*scene.Builder)) change {
	return func(b *scene.Builder, _ *topology.Server) { set(b) }
}

func executes(set string) change {
	return scene.With(func(st *topology.State) { st.Executed = gtid.MustParse(set) })
}

func kindsOf(b *scene.Builder, name string) []model.DoubtKind {
	c := b.Assessed()
	s := c.Server(scene.At(name))
	if (c.WhyDoubted(s) == nil) != (len(c.DoubtsAbout(s)) == 0) {
		panic("the two answers differ")
	}
	return xslices.Map(c.DoubtsAbout(s), func(d model.Doubt) model.DoubtKind { return d.Kind })
}

// replay lets the leader record a reading after each change.
func replay(b *scene.Builder, changes ...change) *scene.Builder {
	b.Recorded()
	for _, change := range changes {
		change(b.Pass(time.Second), b.Inst("b"))
		b.Recorded()
	}
	return b
}

func TestTheStepsOfAPerson(t *testing.T) {
	var (
		nothing = both()
		behind  = both(scene.Has("0-1-100", "0-1-90"), onSource(func(x *topology.Source) { x.AppliedOffset = 500 }))
		stop    = scene.FailedBy(-1, -1)
		start   = onSource(func(x *topology.Source) {
			x.IO, x.SQL, x.SQLErrno, x.SQLError, x.WillSkip = topology.ThreadYes, topology.ThreadYes, 0, "", false
		})
		remove  = scene.With(func(st *topology.State) { st.Sources = nil })
		follow  = scene.With(func(st *topology.State) { st.Sources = scene.Three().Inst("b").State.Sources })
		restart = inCluster(func(b *scene.Builder) { b.Restart(time.Second, "b") })
		reset   = both(stop, scene.Untried())
	)
	for name, tt := range map[string]struct {
		changes []change
		want    model.DoubtKind
		// isStarted is true if a repair makes the server replicate.
		isStarted bool
	}{
		"the source is removed":          {changes: []change{remove}, want: model.DoubtSourceRemoved},
		"and the server restarts":        {changes: []change{remove, restart}, want: model.DoubtSourceRemoved},
		"and it replicates again":        {changes: []change{remove, follow}, want: model.DoubtSourceRemoved},
		"and it gets a source, no start": {changes: []change{remove, both(follow, reset)}, want: model.DoubtSourceRemoved},
		"a crash removes the source":     {changes: []change{both(remove, restart)}, isStarted: true},
		"a stop and a start":             {changes: []change{behind, stop, nothing, nothing, both(start, executes("0-1-100"))}},
		"the position is set after a stop": {changes: []change{behind, stop, nothing, executes("0-1-95"), start},
			want: model.DoubtPositionSet},
		"the position is set backwards": {changes: []change{behind, stop, nothing, executes("0-1-50")},
			want: model.DoubtPositionSet},
		"the position is set with the stop": {changes: []change{scene.Has("0-1-90", "0-1-90"), both(stop, executes("0-1-95"))},
			want: model.DoubtPositionSet},
		"the first reading of a stop is old": {changes: []change{behind, stop, executes("0-1-91"), nothing}},
		"the applier runs between readings": {changes: []change{behind, stop, nothing,
			both(executes("0-1-95"), onSource(func(x *topology.Source) { x.AppliedOffset = 900 }))}},
		"the channel is reset":           {changes: []change{nothing, reset, nothing, nothing}, want: model.DoubtPositionSet},
		"a reset is not started at once": {changes: []change{nothing, reset}},
		"Remora has reset a damaged log": {changes: []change{scene.FailedBy(0, 1594), both(start, reset), nothing, nothing},
			isStarted: true},
		"a skip counter": {changes: []change{both(stop, onSource(func(x *topology.Source) { x.WillSkip = true })), start},
			want: model.DoubtSkipCounter},
		"a data error that lasts":  {changes: []change{behind, scene.FailedBy(0, 1032)}},
		"a data error that ends":   {changes: []change{behind, scene.FailedBy(0, 1032), start}, want: model.DoubtDataError},
		"an unknown error":         {changes: []change{behind, scene.FailedBy(0, 4711), start}, want: model.DoubtDataError},
		"a deadlock":               {changes: []change{behind, scene.FailedBy(0, 1213), start}},
		"a packet that is too big": {changes: []change{behind, scene.FailedBy(0, 1153), start}},
		"a data error without a primary": {changes: []change{behind, inCluster(func(b *scene.Builder) { b.Kill("a") }),
			scene.FailedBy(0, 1062), start}, want: model.DoubtDataError},
		"a data error during a failover": {changes: []change{behind, inCluster(func(b *scene.Builder) { b.Kill("a").Begin() }),
			scene.FailedBy(0, 1062), start}, want: model.DoubtDataError},
		"a delayed report from before its start as a replica": {isStarted: true,
			changes: []change{both(remove, scene.With(func(st *topology.State) { st.Uptime -= topology.Duration(time.Minute) }))}},
		"a recovery removes the source": {changes: []change{both(remove, inCluster(func(b *scene.Builder) { b.After(0) }))},
			isStarted: true},
		"a command detaches it": {changes: []change{both(remove,
			inCluster(func(b *scene.Builder) { b.Manual("b", model.MoveDetach, "") }))}},
		"another tool removes the source": {changes: []change{inCluster(func(b *scene.Builder) { b.Case.Observed = true }), remove}},
	} {
		t.Run(name, func(t *testing.T) {
			b := replay(scene.Three(), tt.changes...)
			got := kindsOf(b, "b")
			if len(got) > 1 || append(got, "")[0] != tt.want {
				t.Errorf("the doubts are %v, want %q", got, tt.want)
			}
			isStarted := slices.ContainsFunc(repair.Repairs(b.Assessed()), func(s model.Step) bool {
				_, starts := s.Starts()
				return starts && s.Target == scene.At("b")
			})
			if isStarted != tt.isStarted {
				t.Errorf("the repairs are %v", repair.Repairs(b.Assessed()))
			}
			if got := kindsOf(b, "c"); len(got) > 0 {
				t.Errorf("the other replica has the doubts %v", got)
			}
		})
	}
}

func TestAnOldFormatStoresNoDoubt(t *testing.T) {
	b := scene.Three().Recorded().With(func(x *model.Input) {
		x.LacksDoubts, x.Records = true, x.Records.WithAll(func(r *model.Record) { r.Watch = model.Watch{} })
	})
	scene.FailedBy(0, 1032)(b, b.Inst("b"))
	if changed := b.Assessed().ChangedRecords(); len(changed) > 0 {
		t.Errorf("each cycle would commit %+v", changed)
	}
}

func TestAPromotionByHandIsNoDoubt(t *testing.T) {
	b := replay(scene.Three(), scene.With(func(st *topology.State) { st.Sources = nil }),
		both(scene.Writable(), inCluster(func(b *scene.Builder) { b.Case.Snapshot.Route.Writer = scene.At("b") })))
	if r := b.Case.Records.Of(scene.At("b")); len(r.Doubts) > 0 || r.Manual.IsSuspended() {
		t.Errorf("the record is %+v", r)
	}
}

func TestAReplicaInheritsWhatItsSourceHasSkipped(t *testing.T) {
	behind, skip := scene.Has("0-1-90", "0-1-90"), both(scene.Has("0-1-100", "0-1-100"), onSource(func(x *topology.Source) {
		x.SQL, x.SQLErrno, x.SQLError = topology.ThreadYes, 0, ""
	}))
	fail := both(scene.Has("0-1-100", "0-1-90"), scene.FailedBy(0, 1032))
	failOver := inCluster(func(b *scene.Builder) { b.Kill("a").Begin() })
	move := inCluster(func(b *scene.Builder) { scene.Under("a")(b, b.Inst("c")) })
	for name, tt := range map[string]struct {
		c         change
		changes   []change
		isDoubted bool
	}{
		"in a chain":                      {both(behind, scene.Under("b")), []change{fail, skip}, true},
		"not before the source continues": {both(behind, scene.Under("b")), []change{fail}, false},
		"not if it has left before":       {both(behind, scene.Under("b")), []change{fail, move, skip}, false},
		"from its donor":                  {behind, []change{fail, skip, failOver}, true},
		"not if it has that transaction":  {scene.Has("0-1-91", "0-1-91"), []change{fail, skip, failOver}, false},
	} {
		b := replay(scene.Primary("a").Replica("b").Replica("c", tt.c), tt.changes...)
		if got := kindsOf(b, "c"); slices.Contains(got, model.DoubtInherited) != tt.isDoubted {
			t.Errorf("%s: the doubts are %v", name, got)
		}
	}
}

func TestMissingTables(t *testing.T) {
	compared := func(primary string, t model.ServerTables) change {
		t.Server = scene.At("b")
		return inCluster(func(b *scene.Builder) {
			b.Case.TableNames = model.TableNames{Primary: scene.At(primary), Servers: []model.ServerTables{t}}
		})
	}
	optional := func(patterns ...string) change {
		return inCluster(func(b *scene.Builder) { b.Case.Policy.OptionalTables = policy.TablePatterns(patterns) })
	}
	lacks := compared("a", model.ServerTables{IsCompared: true, Missing: []string{"shop.a", "shop.b"}})
	promote := func(name string) change {
		return inCluster(func(b *scene.Builder) { b.Case.Snapshot.Route.Writer = scene.At(name) })
	}
	for name, tt := range map[string]struct {
		then      []change
		isDoubted bool
	}{
		"a new leader remembers them":      {[]change{compared("", model.ServerTables{})}, true},
		"a failed comparison ends nothing": {[]change{compared("a", model.ServerTables{Error: "timeout"})}, true},
		"the next comparison finds none":   {[]change{compared("a", model.ServerTables{IsCompared: true})}, false},
		"the policy accepts one":           {[]change{optional("shop.a")}, true},
		"the policy accepts all":           {[]change{optional("shop.*")}, false},
		"the replica gets filters":         {[]change{onSource(func(x *topology.Source) { x.Filters = "ignore_db=shop" })}, false},
		"it is promoted": {[]change{promote("b"),
			compared("b", model.ServerTables{Found: []string{"shop.a"}})}, true},
		"it gets them as the primary": {[]change{promote("b"),
			compared("b", model.ServerTables{Found: []string{"shop.a", "shop.b"}})}, false},
		"the next primary lacks them too": {[]change{promote("c"), compared("c", model.ServerTables{IsCompared: true})}, true},
	} {
		b := replay(scene.Three(), append([]change{lacks}, tt.then...)...)
		if got := kindsOf(b, "b"); slices.Contains(got, model.DoubtTablesMissing) != tt.isDoubted {
			t.Errorf("%s: the doubts are %v", name, got)
		}
	}
	b := scene.Three().Replica("d", scene.Delay(time.Hour)).Replica("e", scene.FailedBy(0, -1)).
		Replica("f", onSource(func(x *topology.Source) { x.Filters = "ignore_db=shop" })).Replica("g", scene.Under("f"))
	if got := b.Assessed().TableQuestion().Replicas; !slices.Equal(got, []topology.Addr{"b:3306", "c:3306"}) {
		t.Errorf("Remora compares %s", got)
	}
}
