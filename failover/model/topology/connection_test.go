package topology

import (
	"slices"
	"testing"
)

func TestAConnectionInTheProcessList(t *testing.T) {
	for _, tt := range []struct {
		host, user, from string
		want             bool
	}{
		{"10.0.0.7", "app", "10.0.0.7:4312", true},
		{"10.0.0.7", "app", "proxy1.example.com:4312", true},
		{"fd00::7", "app", "fd00::7:4312", true},
		{"10.0.0.7", "app", "10.0.0.8:4312", false},
		{"10.0.0.7", "app", "10.0.0.7:44312", false},
		{"10.0.0.7", "app", "localhost", false},
		{"10.0.0.7", "backup", "10.0.0.7:4312", false},
	} {
		if got := (Connection{User: "app", Host: tt.host, Port: 4312}).Is(7, tt.user, tt.from); got != tt.want {
			t.Errorf("%v: %v", tt, got)
		}
	}
}

func TestALongListOfConnectionsLosesNone(t *testing.T) {
	list := []Connection{{User: "app", ID: 1}, {User: "job", ID: 2}, {User: "app", ID: 3}}
	short := LimitConnections(list, 2)
	for _, c := range list {
		if len(short) > 2 || !slices.ContainsFunc(short, func(s Connection) bool { return s.Is(c.ID, c.User, "") }) {
			t.Errorf("%v does not stand for %v", short, c)
		}
	}
	if list[0].Is(3, "app", "") {
		t.Error("the ID is not compared")
	}
}
