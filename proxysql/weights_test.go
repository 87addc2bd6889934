package proxysql

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

// The policy sets, changes and removes weights, the operator changes the others, and the sidecar
// restarts. Each reader has the weight of the policy, or else the last one of the operator.
func TestAWeightThatLeavesThePolicyIsUndone(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		sqlExec(t, b.Proxy, "DROP TABLE IF EXISTS "+undoTable,
			"INSERT INTO mysql_servers (hostgroup_id, hostname, weight) VALUES (10, 'db1', 1), (11, 'db2', 50), (11, 'db3', 70)",
			"LOAD MYSQL SERVERS TO RUNTIME")
		random, own := rand.New(rand.NewPCG(1, 15)), []int{50, 70}
		for epoch := range uint64(30) {
			r := route(epoch+1, "db1:3306", topology.Open)
			for n := range r.Readers {
				r.Readers[n].Weight = random.IntN(3)
			}
			if random.IntN(4) == 0 {
				b.admin.drop()
			}
			b.apply(t, r)
			for n, reader := range r.Readers {
				row := fmt.Sprintf("WHERE hostgroup_id = 11 AND hostname = '%s'", reader.Addr.Host())
				got := table(t, b.Proxy, "SELECT weight FROM runtime_mysql_servers "+row)
				if reader.Weight > 0 {
					wantText(t, "the weight of the policy", got, fmt.Sprint(reader.Weight))
					continue
				}
				wantText(t, "the weight of the operator", got, fmt.Sprint(own[n]))
				own[n]++
				sqlExec(t, b.Proxy, fmt.Sprintf("UPDATE mysql_servers SET weight = %d %s", own[n], row), loadServers)
			}
		}
	})
}
