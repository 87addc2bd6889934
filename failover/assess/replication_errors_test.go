package assess_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/assess"
)

func TestAFatalErrorIsRepairedOnlyIfTheRelayLogIsDamaged(t *testing.T) {
	for text, isRefetched := range map[string]bool{
		"corrupted data in log event":                                         true,
		"Event crc check failed! Most likely there is event corruption.":      true,
		"binlog truncated in the middle of event; consider out of disk space": true,
		"Fatal error: source and replica have equal MySQL server ids":         false,
	} {
		if got := assess.NewStop(13117, text).Remedy; (got == assess.RefetchIt) != isRefetched {
			t.Errorf("%s: remedy %v", text, got)
		}
	}
}
