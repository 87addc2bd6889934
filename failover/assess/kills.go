package assess

import (
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// On MariaDB, a KILL of the session that waits for a replica confirms its whole group of commits.
// docs/reference/proxysql.md lists the reasons for which ProxySQL sends one.

func (c *Cluster) killEndsWaits() bool { return c.promisesNoLoss() && c.Traits.KillEndsWaits }

func limiting(e *Evidence, p *topology.Proxy, report reporter) {
	if p.ShortLimit != "" && e.killEndsWaits() {
		report("", "%s", p.ShortLimit)
	}
}

// hasWaitedTooLong reports whether a time limit that [limiting] accepts may have ended the wait of
// a commit. A wait begins before Remora sees it, and can go on after its last reading.
func (c *Cluster) hasWaitedTooLong() bool {
	return c.killEndsWaits() && len(c.Snapshot.Proxies) > 0 && c.Primary.Commits.Stalled >= topology.LongLimit-time.Minute
}

func (c *Cluster) describeLongWait() *reason.Reason {
	return reason.Newf("commits have waited for %s, and a time limit of ProxySQL can end that wait after an hour",
		phrase.Duration(c.Primary.Commits.Stalled))
}
