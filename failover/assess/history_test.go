package assess

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// mariadb returns the state of a MariaDB server in GTID strict mode, with the transactions that it
// has executed and received.
func mariadb(executed, received string) *topology.State {
	st := &topology.State{Flavor: "mariadb", GTIDStrict: true, Executed: gtid.MustParse(executed)}
	if received != "" {
		st.Sources = []topology.Source{{Addr: "a:1", Received: gtid.MustParse(received)}}
	}
	return st
}

func loose(st *topology.State) *topology.State { st.GTIDStrict = false; return st }

// two assesses two servers.
func two(a, b *topology.State) (*Server, *Server) {
	c := Of(&model.Input{Policy: policy.Default(), Snapshot: topology.Snapshot{Servers: []topology.Server{
		{Addr: "b:1", State: a}, {Addr: "c:1", State: b}}}})
	return c.Servers[0], c.Servers[1]
}

func TestContainsIsUnknownWithoutAComparison(t *testing.T) {
	set := whole(gtid.MustParse("0-1-5"))
	at := func(file string) History {
		return History{isKnown: true, log: &topology.Coordinates{File: file, Pos: 4}}
	}
	for _, tt := range []struct {
		name string
		h, o History
		want Answer
	}{
		{"a server that was never read", set, History{}, Unknown},
		{"a set and a position", set, at("log.000001"), Unknown},
		{"positions in different logs", at("other.000002"), at("log.000001"), Unknown},
		{"a later position", at("log.000002"), at("log.000001"), Yes},
		{"an earlier position", at("log.000001"), at("log.000002"), No},
	} {
		if got := tt.h.Contains(tt.o); got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestASourceContainsItsReplica(t *testing.T) {
	const u = "00000000-0000-0000-0000-000000000001"
	tests := []struct {
		name  string
		s, o  *topology.State
		want  bool
		extra string
	}{
		{"equal", mariadb("0-1-100", ""), mariadb("0-1-100", ""), true, ""},
		{"ahead", mariadb("0-1-101", ""), mariadb("0-1-100", ""), true, ""},
		{"received transactions count", mariadb("0-1-90", "0-1-100"), mariadb("0-1-100", ""), true, ""},
		{"behind", mariadb("0-1-90", "0-1-95"), mariadb("0-1-100", ""), false, "0-1-(96..100)"},
		{"a promoted server with new transactions", mariadb("0-1-100,0-2-105", ""), mariadb("0-1-100", ""), true, ""},
		{"the old primary has new transactions too", mariadb("0-1-100,0-2-105", ""), mariadb("0-1-103", ""), false, "0-1-(101..103)"},
		{"strict mode: the last position includes old entries", mariadb("0-1-100", ""), mariadb("0-1-100,0-9-50", ""), true, ""},
		{"without strict mode it does not", mariadb("0-1-100", ""), loose(mariadb("0-1-100,0-9-50", "")), false, "0-9-(50)"},
		{"MySQL", mariadb(u+":1-100", ""), mariadb(u+":1-99", ""), true, ""},
		{"MySQL, a gap", mariadb(u+":1-50:52-100", ""), mariadb(u+":1-100", ""), false, u + ":51"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			source, replica := two(tt.s, tt.o)
			if got := replica.Below(source).IsContained(); got != tt.want {
				t.Errorf("contained: %v, want %v", got, tt.want)
			}
			if got := replica.Below(source).Extra().String(); got != tt.extra {
				t.Errorf("extra: %q, want %q", got, tt.extra)
			}
		})
	}
}

func TestCompareReceived(t *testing.T) {
	tests := []struct {
		name string
		a, b *topology.State
		want gtid.Order
	}{
		{"equal, applied or not", mariadb("0-1-90", "0-1-100"), mariadb("0-1-100", "0-1-100"), gtid.Equal},
		{"ahead", mariadb("0-1-90", "0-1-101"), mariadb("0-1-100", "0-1-100"), gtid.Ahead},
		{"behind", mariadb("0-1-90", "0-1-99"), mariadb("0-1-100", "0-1-100"), gtid.Behind},
		{"divergent", mariadb("0-1-101", ""), mariadb("0-1-100,0-2-101", ""), gtid.Divergent},
		{"divergent domains", mariadb("0-1-101,1-1-5", ""), mariadb("0-1-100,1-1-6", ""), gtid.Divergent},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a, b := two(tt.a, tt.b)
			if got := a.Received.Compare(b.Received); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}
