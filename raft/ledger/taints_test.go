package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// A clone has all rows of the writer. So its server is not incomplete any more.
func TestACloneIsCompleteAgain(t *testing.T) {
	lacking := func(list ...model.Taint) (names []topology.Addr) {
		for _, x := range list {
			if !x.IsEnded {
				names = append(names, x.Server)
			}
		}
		return names
	}
	for _, tt := range []struct {
		name  string
		end   EndClone
		lacks int
	}{
		{"one of two incomplete servers is cloned", EndClone{Server: b}, 1},
		{"the clone was refused and changed no data", EndClone{Server: b, Unchanged: true}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bk := routed(t)
			bk.must(&UpdateRecords{Cluster: "main", Records: []model.Record{
				{Addr: b, Taints: []model.Taint{{Server: b, Primary: a}}},
				{Addr: c, Taints: []model.Taint{{Server: c, Primary: a}}}}})
			bk.must(&BeginClone{Cluster: "main", Server: b, Cloning: model.Cloning{Donor: a}})
			tt.end.Cluster = "main"
			bk.must(&tt.end)
			if got := lacking(bk.main().Records.Taints()...); len(got) != tt.lacks {
				t.Errorf("%v lack rows, want %d", got, tt.lacks)
			}
		})
	}
}

// The writer is a, and b was the primary before it.
func TestARecordStaysWhileAnyServerHasTheRows(t *testing.T) {
	record := func(instance topology.Addr, reason model.TaintReason) model.Taint {
		return model.Taint{Server: instance, Primary: b, Reason: reason}
	}
	for name, tt := range map[string]struct {
		before []model.Taint
		stays  bool
	}{
		"the writer has them": {[]model.Taint{record(c, model.LogWasClosed)}, true},
		"the writer lacks other rows": {[]model.Taint{record(c, model.SourceWasFiltered),
			record(a, model.SourceWasFiltered)}, true},
		"only b had them": {[]model.Taint{record(c, model.LogWasClosed), record(a, model.LogWasClosed)}, false},
	} {
		cl := Cluster{Servers: []topology.Addr{a, b, c}, Route: topology.Route{Writer: a},
			Records: model.Records{}.WithTaints(tt.before)}
		for _, after := range [][]model.Taint{cl.afterClone(b), cl.withoutDataOf(b, tt.before)} {
			if (len(model.RowsLacking(after, c, a)) > 0) != tt.stays || (!tt.stays && len(after) > 0) {
				t.Errorf("%s: %+v", name, after)
			}
		}
		if after := cl.afterClone(c); len(model.RowsLacking(after, c, a))+len(model.RowsLacking(after, a, c)) > 0 {
			t.Errorf("%s: the clone differs from the writer: %+v", name, after)
		}
	}
}

func TestServersWithoutTheErrantTransactionsOfTheNewPrimaryAreIncomplete(t *testing.T) {
	bk := failingOver(t)
	id := bk.main().Intent.ID
	bk.must(&Retarget{Cluster: "main", IntentID: id, To: b, LackingErrant: []topology.Addr{a, c}})
	bk.must(&Retarget{Cluster: "main", IntentID: id, To: c, LackingErrant: []topology.Addr{a, x}})
	if list := bk.main().Records.Taints(); len(list) > 0 {
		t.Errorf("before the route: %+v", list)
	}
	bk.must(&CommitRoute{Cluster: "main", IntentID: id, Writer: c})
	bk.must(&CommitRoute{Cluster: "main", IntentID: id, Writer: c, Readers: readers(b)})
	if list := bk.main().Records.Taints(); len(list) != 1 || len(model.RowsLacking(list, a, c)) != 1 {
		t.Errorf("only a must lack rows of c: %+v", list)
	}
}
