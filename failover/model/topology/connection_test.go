package topology

import "testing"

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
		if got := (Connection{User: "app", Host: tt.host, Port: 4312}).Is(tt.user, tt.from); got != tt.want {
			t.Errorf("%v: %v", tt, got)
		}
	}
}
