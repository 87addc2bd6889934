package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/lab"
)

// After RESET MASTER on a replica, its next transaction would get the number 1 again. In strict
// mode this would stop every replica.
func TestAPromotedServerContinuesTheNumbers(t *testing.T) {
	only(t, lab.MariaDB, "RESET MASTER on a replica")
	top := startReplication(t, lab.Spec{Servers: 2})
	next := top.Servers[1]
	write(t, top.Primary(), 1)
	hasWritten(t, next, 1)
	must(t, next.Exec(testContext(t), "RESET MASTER"))
	leastPrivileges(t, top)
	twice(t, servers(t, testConfig()), model.Step{Kind: model.Promote, Target: addr(next)})
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Repoint, Target: addr(top.Primary()),
		Source: addr(next)}))
	write(t, next, 2)
	hasWritten(t, top.Primary(), 2)
}
