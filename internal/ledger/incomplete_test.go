package ledger

import (
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// A clone has all rows of the writer. So its instance is not incomplete any more.
func TestACloneIsCompleteAgain(t *testing.T) {
	lacking := func(list ...failover.Incomplete) (names []topology.Addr) {
		for _, x := range list {
			if !x.Cloned {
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
			bk.must(&RecordIncomplete{Cluster: "main", Incomplete: []failover.Incomplete{{Instance: b, Primary: a},
				{Instance: c, Primary: a}, {Instance: x, Primary: a}}})
			bk.must(&BeginClone{Cluster: "main", Cloning: failover.Cloning{Instance: b, Donor: a}})
			tt.end.Cluster = "main"
			bk.must(&tt.end)
			if got := lacking(bk.main().Incomplete...); len(got) != tt.lacks {
				t.Errorf("%v lack rows, want %d", got, tt.lacks)
			}
		})
	}
}
