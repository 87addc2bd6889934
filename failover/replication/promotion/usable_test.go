package promotion_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestAnUnusableServerIsPromotedOnlyAsTheLastResort(t *testing.T) {
	two := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b", opts...).Replica("c")
	}
	one := func(opts ...scene.Option) *scene.Builder { return scene.Primary("a").Replica("b", opts...) }
	lock, expired, noFollower := model.ServerTest{Write: "a lock"}, model.ServerTest{Login: "password expired"},
		model.ServerTest{Replication: "access denied"}
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"offline mode", two(scene.Offline), []string{"c", "-b writes"}},
		{"read-only transactions", two(scene.TxReadOnly), []string{"c", "-b writes"}},
		{"no free connection", two(scene.NoFreeConnection), []string{"c", "-b writes"}},
		{"a lock", two().Tested("b", lock), []string{"c", "-b writes"}},
		{"a refused login", two().Tested("b", expired), []string{"c", "-b log_in"}},
		{"a refused replication account", two().Tested("b", noFollower), []string{"c", "-b replication_account"}},
		{"nobody else: a refused replication account", one().Tested("b", noFollower), []string{"b"}},
		{"an old lock", aged(two().Tested("b", lock).Change("a", func(*topology.State) {}), 2*time.Minute),
			[]string{"b", "c"}},
		{"nobody else: offline mode", one(scene.Offline), []string{"b"}},
		{"nobody else: a lock", one().Tested("b", lock), []string{"b"}},
		{"nobody else: a refused login", one().Tested("b", expired), []string{"b"}},
		{"both are blocked: the one that received more goes first", two(scene.Offline, scene.Has("0-1-90", "0-1-90")).
			Tested("c", lock), []string{"c", "b"}},
		{"filters of the binary log", two(scene.BinlogFilter), []string{"c", "-b binlog_filters"}},
		{"filters that the primary has too", scene.Primary("a", scene.BinlogFilter).Replica("b", scene.BinlogFilter).
			Replica("c", scene.BinlogFilter), []string{"b", "c"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.Kill("a")
			if got := order(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("the order is %q, want %q", got, tt.want)
			}
		})
	}
}

// aged makes all test results older.
func aged(b *scene.Builder, d time.Duration) *scene.Builder {
	for i := range b.Case.ServerTests {
		b.Case.ServerTests[i].At = scene.Noon.Add(-d)
	}
	return b
}
