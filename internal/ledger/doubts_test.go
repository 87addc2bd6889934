package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// A clone has all rows of the writer. So its instance is not incomplete any more.
func TestACloneIsCompleteAgain(t *testing.T) {
	lacking := func(list ...failover.Doubt) (names []topology.Addr) {
		for _, x := range list {
			if !x.IsEnded {
				names = append(names, x.Instance)
			}
		}
		return names
	}
	for _, tt := range []struct {
		name  string
		end   EndClone
		lacks int
	}{
		{"one of two incomplete instances is cloned", EndClone{Instance: b}, 1},
		{"the clone was refused and changed no data", EndClone{Instance: b, Unchanged: true}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bk := routed(t)
			bk.must(&UpdateRecords{Cluster: "main", Records: []failover.Record{
				{Addr: b, Doubts: []failover.Doubt{{Instance: b, Primary: a}}},
				{Addr: c, Doubts: []failover.Doubt{{Instance: c, Primary: a}}}}})
			bk.must(&BeginClone{Cluster: "main", Instance: b, Cloning: failover.Cloning{Donor: a}})
			tt.end.Cluster = "main"
			bk.must(&tt.end)
			if got := lacking(bk.main().Records.Doubts()...); len(got) != tt.lacks {
				t.Errorf("%v lack rows, want %d", got, tt.lacks)
			}
		})
	}
}

// The writer is a, and b was the primary before it.
func TestARecordStaysWhileAnyServerHasTheRows(t *testing.T) {
	record := func(instance topology.Addr, reason failover.DoubtReason) failover.Doubt {
		return failover.Doubt{Instance: instance, Primary: b, Reason: reason}
	}
	for name, tt := range map[string]struct {
		before []failover.Doubt
		stays  bool
	}{
		"the writer has them": {[]failover.Doubt{record(c, failover.LogWasClosed)}, true},
		"the writer lacks other rows": {[]failover.Doubt{record(c, failover.SourceWasFiltered),
			record(a, failover.SourceWasFiltered)}, true},
		"only b had them": {[]failover.Doubt{record(c, failover.LogWasClosed), record(a, failover.LogWasClosed)}, false},
	} {
		cl := Cluster{Instances: []topology.Addr{a, b, c}, Route: topology.Route{Writer: a},
			Records: failover.Records{}.WithDoubts(tt.before)}
		for _, after := range [][]failover.Doubt{cl.afterClone(b), cl.withoutDataOf(b, tt.before)} {
			if (len(failover.RowsLacking(after, c, a)) > 0) != tt.stays || (!tt.stays && len(after) > 0) {
				t.Errorf("%s: %+v", name, after)
			}
		}
		if after := cl.afterClone(c); len(failover.RowsLacking(after, c, a))+len(failover.RowsLacking(after, a, c)) > 0 {
			t.Errorf("%s: the clone differs from the writer: %+v", name, after)
		}
	}
}

func TestServersWithoutTheErrantTransactionsOfTheNewPrimaryAreIncomplete(t *testing.T) {
	bk := failingOver(t)
	id := bk.main().Intent.ID
	bk.must(&Retarget{Cluster: "main", IntentID: id, To: b, LackingErrant: []topology.Addr{a, c}})
	bk.must(&Retarget{Cluster: "main", IntentID: id, To: c, LackingErrant: []topology.Addr{a, x}})
	if list := bk.main().Records.Doubts(); len(list) > 0 {
		t.Errorf("before the route: %+v", list)
	}
	bk.must(&CommitRoute{Cluster: "main", IntentID: id, Writer: c})
	bk.must(&CommitRoute{Cluster: "main", IntentID: id, Writer: c, Readers: readers(b)})
	if list := bk.main().Records.Doubts(); len(list) != 1 || len(failover.RowsLacking(list, a, c)) != 1 {
		t.Errorf("only a must lack rows of c: %+v", list)
	}
}
