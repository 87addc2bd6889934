package doctor

import "testing"

func TestSocketsAndLoopbackAreLocalListeners(t *testing.T) {
	for address, want := range map[string]bool{"127.0.0.1:6032": true, "/run/admin.sock": true, "admin.sock": true,
		"0.0.0.0:6032": false, "[::]:6032": false} {
		if got := isLocalListener(address); got != want {
			t.Errorf("%s is local: %t, want %t", address, got, want)
		}
	}
}
