package diagnostics

import "testing"

func TestWhichValuesProxySQLReadsAlike(t *testing.T) {
	for _, tt := range []struct {
		name, written, runtime string
		want                   bool
	}{
		{"mysql-monitor_enabled", "1", "true", true},
		{"mysql-monitor_enabled", "False", "false", true},
		{"mysql-monitor_enabled", "0", "true", false},
		{"mysql-wait_timeout", " 0100ms", "100", true},
		{"mysql-wait_timeout", "101", "100", false},
		{"mysql-query_retries_on_failure", "false", "0", true},
		{"mysql-monitor_password", "123x", "123", false},
		{"mysql-init_connect", "(null)", "", true},
		{"mysql-init_connect", "", "DO 1", false},
		{"mysql-default_session_track_gtids", "off", "OFF", true},
		{"mysql-server_capabilities", "45578", "47658", true},
		{"mysql-server_capabilities", "45579", "47658", false},
	} {
		if got := MeansProxyValue(tt.name, tt.written, tt.runtime); got != tt.want {
			t.Errorf("%+v", tt)
		}
	}
}
