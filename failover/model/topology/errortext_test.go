package topology

import (
	"errors"
	"testing"
)

func TestErrorText(t *testing.T) {
	for text, want := range map[string]string{
		"context deadline exceeded":                                       "timed out",
		"dial tcp 10.0.0.1:3306: connect: connection refused":             "10.0.0.1:3306: it refused the connection",
		"dial tcp [::1]:3306: i/o timeout":                                "[::1]:3306: timed out",
		"read tcp 10.0.0.9:51234->10.0.0.1:6032: i/o timeout":             "10.0.0.1:6032: timed out",
		"read tcp 10.0.0.9:5->10.0.0.1:6: read: connection reset by peer": "10.0.0.1:6: it closed the connection",
		"dial tcp: lookup db1 on 10.0.0.2:53: no such host":               "lookup db1 on 10.0.0.2:53: the host name is unknown",
		`east: Get "http://10.0.0.1:8500/v1/kv": dial tcp 10.0.0.1:8500: connect: connection refused`: "east: " +
			"10.0.0.1:8500: it refused the connection",
		"Error 1045 (28000): Access denied for user 'remora'": "Error 1045 (28000): Access denied for user 'remora'",
	} {
		if got := ErrorText(errors.New(text)); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", text, got, want)
		}
	}
}
