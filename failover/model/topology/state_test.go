package topology

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// mariadb returns the state of a MariaDB server in GTID strict mode, with the transactions that it
// has executed and received.
func mariadb(executed, received string) *State {
	st := &State{Flavor: "mariadb", GTIDStrict: true, Executed: gtid.MustParse(executed)}
	if received != "" {
		st.Sources = []Source{{Addr: "a:1", Received: gtid.MustParse(received)}}
	}
	return st
}

func TestHasApplied(t *testing.T) {
	st := mariadb("0-1-100", "0-1-105")
	if !st.HasApplied(gtid.MustParse("0-1-100,0-9-50")) || st.HasApplied(st.Received()) {
		t.Error("what is in the relay log is not applied; what its position implies is")
	}
}

func TestNilStateAndServer(t *testing.T) {
	var none *State
	var nobody *Server
	if none.IsReplica() || none.Writable() || none.Source() != nil || !none.Received().Empty() || nobody.Fresh() {
		t.Error("an unknown server has properties")
	}
}

func TestDefaultChannel(t *testing.T) {
	st := &State{Sources: []Source{{Channel: "x", Addr: "b:1"}, {Addr: "a:1"}}}
	if got := st.Source().Addr; got != "a:1" {
		t.Errorf("the default channel leads to %s", got)
	}
	st.Sources = st.Sources[:1]
	if got := st.Source().Addr; got != "b:1" {
		t.Errorf("the only channel leads to %s", got)
	}
}

func TestMajorVersion(t *testing.T) {
	for version, want := range map[string][2]int{"10.11.6-MariaDB-1:log": {10, 11}, "8.4.3": {8, 4},
		"": {0, 0}, "x": {0, 0}} {
		if major, minor := (&State{Version: version}).MajorVersion(); [2]int{major, minor} != want {
			t.Errorf("%q is %d.%d", version, major, minor)
		}
	}
}

func TestHolds(t *testing.T) {
	tests := []struct {
		p    Proxy
		want bool
	}{
		{Proxy{Epoch: 12}, false}, {Proxy{Epoch: 13}, true}, {Proxy{Epoch: 14}, true},
		{Proxy{Epoch: 1, LeaseExpired: true}, true}, {Proxy{Epoch: 1, ProcessEnded: true, LedgerEpoch: 13}, true},
		{Proxy{Epoch: 1, ProcessEnded: true, LedgerEpoch: 12}, false}, {Proxy{CutoffMethod: "stopped", LedgerEpoch: 13}, true}, {Proxy{CutoffMethod: "stopped", LedgerEpoch: 12}, false},
		{Proxy{Epoch: 1, LedgerEpoch: 13}, false},
		{Proxy{Epoch: 12, Conflict: "x", Error: "y"}, false},
	}
	for _, tt := range tests {
		if got := tt.p.Satisfies(13); got != tt.want {
			t.Errorf("%+v holds 13: %v", tt.p, got)
		}
	}
}

func TestSameAssignment(t *testing.T) {
	r := Route{Cluster: "main", Epoch: 1, Writer: "a:1", Mode: Open, Readers: []Reader{{Addr: "b:1", Weight: 1}},
		Servers: []Addr{"a:1", "b:1"}}
	same := r
	same.Epoch, same.At = 9, time.Now()
	if !r.SameAssignment(same) {
		t.Error("epoch and time are no assignment")
	}
	other := r
	other.Readers = []Reader{{Addr: "b:1", Weight: 2}}
	if r.SameAssignment(other) || !r.Reads("b:1") || r.Reads("a:1") {
		t.Error("weights are")
	}
}

func TestObstacles(t *testing.T) {
	for want, st := range map[string]*State{
		"":                            {Connections: 99, MaxConnections: 100},
		"offline_mode is on":          {OfflineMode: true},
		"100 of 100 connections":      {Connections: 100, MaxConnections: 100},
		"transaction_read_only (or t": {TxReadOnly: true, Connections: 3},
	} {
		if got := st.Obstacle().String(); !strings.HasPrefix(got, want) || (want == "" && got != "") {
			t.Errorf("%+v: %q, want %q", st, got, want)
		}
	}
}
