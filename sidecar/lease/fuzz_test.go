package lease

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/sidecar/config"
)

// FuzzLeaseFile checks that no file contains a valid lease that is longer than the maximum.
func FuzzLeaseFile(f *testing.F) {
	f.Fuzz(func(t *testing.T, data []byte) {
		now := time.Hour
		if n, err := ParseRecord(data); err == nil && n.Check("b", now) == nil &&
			n.UntilBoottimeNs-now > config.LongestLease.D() {
			t.Fatalf("a lease of %s is valid", n.UntilBoottimeNs-now)
		}
	})
}
