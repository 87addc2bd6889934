package diagnostics

import "testing"

func TestWhichValuesProxySQLReadsAlike(t *testing.T) {
	for _, tt := range []struct {
		written, runtime string
		want             bool
	}{
		{"1", "true", true},
		{"False", "false", true},
		{"0", "true", false},
		{"0100.0", "100", true},
		{"101", "100", false},
		{"1e3", "1000", false},
		{"123x", "123", false},
		{"Secret", "secret", false},
		{"", "DO 1", false},
	} {
		if got := MeansProxyValue(tt.written, tt.runtime); got != tt.want {
			t.Errorf("%+v", tt)
		}
	}
}
