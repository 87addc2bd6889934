package assess_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestErrantTransactions(t *testing.T) {
	const a, b, x = "00000000-0000-0000-0000-00000000000a", "00000000-0000-0000-0000-00000000000b",
		"00000000-0000-0000-0000-000000000001"
	mysql := func(uuid string) scene.Option {
		return scene.With(func(st *topology.State) { st.Flavor, st.Version, st.ServerUUID = "mysql", "8.4.3", uuid })
	}
	old := func(_ *scene.Builder,
		i *topology.Server) {
		i.ReadAt = scene.Noon.Add(-2 * time.Hour)
	} // before it became primary
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"nothing", scene.Primary("a", mysql(a), scene.Has("", a+":1-100")).Replica("b", mysql(b)), ""},
		{"what the primary wrote after it was read", scene.Primary("a", mysql(a), scene.Has("", a+":1-100")).
			Replica("b", mysql(b), scene.Has(a+":1-103", a+":1-101")), ""},
		{"what the replica wrote", scene.Primary("a", mysql(a), scene.Has("", a+":1-100")).
			Replica("b", mysql(b), scene.Has(a+":1-100", a+":1-100,"+b+":1-2")), b + ":1-2"},
		{"what a third server wrote and the primary lacks", scene.Primary("a", mysql(a), scene.Has("", a+":1-100")).
			Replica("b", mysql(b), scene.Has(a+":1-100", a+":1-100,"+x+":7")), x + ":7"},
		{"what a former primary wrote and the primary has",
			scene.Primary("a", mysql(a), scene.Has("", a+":1-100,"+x+":1-50")).Replica("b", mysql(b)), ""},
		{"without a reading of the primary: what only it has", scene.Primary("a", mysql(a), old, scene.Has("", a+":1-100")).
			Replica("b", mysql(b), scene.Has(a+":1-100", a+":1-100,"+b+":1-2")).Replica("c", mysql(x)), b + ":1-2"},
		{"without it, from elsewhere: the benefit of the taint", scene.Primary("a", mysql(a), old, scene.Has("", a+":1-100")).
			Replica("b", mysql(b), scene.Has(a+":1-100", a+":1-100,"+x+":7")).Replica("c", mysql("c")), ""},
		{"a reading from before other readers were routed, or a roll-back",
			scene.Rerouted(scene.Primary("a", mysql(a), old, scene.Has("", a+":1-100")).
				Replica("b", mysql(b), scene.Has(a+":1-100", a+":1-100,"+x+":7")).Replica("c", mysql("c"))), x + ":7"},
		{"MariaDB: a head of its own", scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")), "0-2-(101)"},
		{"MariaDB: hidden behind a later head", scene.Primary("a").Replica("b", scene.Has("0-1-105", "0-1-100,0-2-101")),
			"0-2-(101)"},
		{"MariaDB: the primary has written on, and the replica waits", scene.Primary("a", scene.Has("", "0-1-107")).
			Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")), "0-2-(101)"},
		{"MariaDB without strict mode: and the replica goes on", scene.Primary("a", scene.Has("", "0-1-107")).
			Replica("b", scene.Has("0-1-107", "0-1-107,0-2-101"),
				scene.With(func(st *topology.State) { st.GTIDStrict = false })), "0-2-(101)"},
		{"MariaDB: an old server that the restored primary does not know", scene.Primary("a").
			Replica("b", scene.Has("0-1-100", "0-1-100,0-9-50")), ""},
		{"a write on the other server of a ring", scene.Ring().Change("b", func(st *topology.State) {
			scene.Has("0-1-100", "0-1-100,0-2-101")(nil, &topology.Server{State: st})
		}), "0-2-(101)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.b.Assessed()
			if got := f.Server(scene.At("b")).Errant.String(); got != tt.want {
				t.Errorf("errant is %q, want %q", got, tt.want)
			}
		})
	}
}
