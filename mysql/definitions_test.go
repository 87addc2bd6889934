package mysql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	conditions "github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
)

// Each table gets one change on only one server, while an application alters another table all the
// time.
func TestTheDefinitionsThatDifferOnAReplica(t *testing.T) {
	top, ctx := startReplication(t, lab.Spec{Servers: 2}), testContext(t)
	primary, replica := top.Primary(), top.Servers[1]
	changes := []struct {
		on                   *lab.Server
		alter                string
		differs, lacksColumn bool
	}{
		{primary, "ADD paid INT", true, true}, {replica, "DROP note", true, true},
		{primary, "RENAME COLUMN note TO remark", true, true},
		{replica, "MODIFY a BIGINT", true, false}, {replica, "MODIFY a INT NOT NULL", true, false},
		{primary, "ALTER a SET DEFAULT 7", true, false}, {replica, "MODIFY a INT AFTER note", true, false},
		{replica, "MODIFY note CHAR(9) COLLATE utf8mb4_bin", true, false}, {primary, "ADD UNIQUE (a, note)", true, false},
		{replica, "ADD paid INT", false, false}, {primary, "ADD INDEX (a)", false, false},
		{primary, "MODIFY a INT COMMENT 'new'", false, false}, {primary, "ENGINE = InnoDB", false, false},
	}
	random := rand.New(rand.NewPCG(116, 0))
	must(t, primary.Exec(ctx, "CREATE TABLE lab.churn (a INT)"))
	for n := range changes {
		must(t, primary.Exec(ctx, fmt.Sprintf("CREATE TABLE lab.t%02d (id INT PRIMARY KEY, a INT, note CHAR(9))", n)))
	}
	must(t, top.CaughtUp(ctx))
	must(t, replica.Exec(ctx, "SET GLOBAL read_only = OFF"))
	var differing, lacking []string
	for n, index := range random.Perm(len(changes)) {
		x, table := changes[index], fmt.Sprintf("lab.t%02d", n)
		must(t, x.on.Exec(ctx, "SET sql_log_bin=0", "ALTER TABLE "+table+" "+x.alter, "SET sql_log_bin=1"))
		if x.differs {
			differing = append(differing, table)
		}
		if x.lacksColumn {
			lacking = append(lacking, table)
		}
	}

	var churning sync.WaitGroup
	done := make(chan struct{})
	defer churning.Wait()
	defer close(done)
	churning.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
				if err := primary.Exec(ctx, "ALTER TABLE lab.churn ADD b INT", "DO SLEEP(0.02)", "ALTER TABLE lab.churn DROP b"); err != nil {
					t.Error(err)
					return
				}
			}
		}
	})
	q := &model.TableQuestion{Primary: addr(primary), Replicas: []topology.Addr{addr(replica)}, Patience: time.Minute}
	for range 5 {
		found := servers(t, testConfig()).FindMissingTables(ctx, q)
		got := found.Servers[1]
		tables := xslices.Map(got.Differences, func(d model.TableDifference) string { return d.Table })
		if !got.AreDefinitionsCompared || !slices.Equal(tables, differing) || !slices.Equal(got.LackColumns, lacking) {
			t.Fatalf("want differences in %v, and missing columns in %v; got %+v %s", differing, lacking, got, found.DefinitionsError)
		}
	}
}

func TestTimeZonesAreComparedByTheirOffsets(t *testing.T) {
	top, ctx := startReplication(t, lab.Spec{Servers: 1}), testContext(t)
	for _, zone := range []string{"+09:30", "-03:30", "+00:00"} {
		must(t, top.Primary().Exec(ctx, "SET GLOBAL time_zone = '"+zone+"'"))
		found := servers(t, testConfig()).Examine(ctx, addr(top.Primary()))
		if got := found.Variables[conditions.TimeZoneOffsets]; got != zone {
			t.Errorf("%s has the offsets %q %s", zone, got, found.Error)
		}
	}
}
