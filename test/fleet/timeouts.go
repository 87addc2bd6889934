package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/suite"
)

// longTimeouts is the part of a configuration with which a stall of a second causes no election and
// no failed probe. Replicas on a busy machine lag by seconds, which must not refuse a switchover.
const longTimeouts = `raft: {election_timeout: 1500ms}
policy:
  detection: {timeout: 2s, max_age: 3s}
  switchover: {max_lag: 1m, grace_period: 5s}
`

// hasLongTimeouts reports whether the fleet belongs to a test whose result must not depend on the
// speed of the machine. The demo, the benchmarks and the long tests use Remora's defaults.
func (f *Fleet) hasLongTimeouts() bool {
	return testing.Testing() && !suite.IsLong() && !f.opts.DefaultTimeouts
}

// LeaseTTL returns lease.ttl of the sidecars.
func (f *Fleet) LeaseTTL() time.Duration {
	if f.opts.LeaseTTL > 0 {
		return f.opts.LeaseTTL
	}
	if f.hasLongTimeouts() {
		return 5 * time.Second
	}
	return 2 * time.Second
}

// FenceTime returns lease.fence_time of the sidecars.
func (f *Fleet) FenceTime() time.Duration {
	if f.hasLongTimeouts() {
		return time.Second
	}
	return 500 * time.Millisecond
}

// proxyTimeout returns proxysql.timeout of the sidecars.
func (f *Fleet) proxyTimeout() time.Duration {
	if f.hasLongTimeouts() {
		return 3 * time.Second
	}
	return time.Second
}

// leaseConfig returns the section `lease` of a voter or an agent.
func (f *Fleet) leaseConfig(file string) string {
	return fmt.Sprintf("lease: {file: %q, ttl: %s, fence_time: %s}", file, f.LeaseTTL(), f.FenceTime())
}
