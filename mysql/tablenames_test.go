package mysql

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

func TestTheTablesThatAReplicaLacks(t *testing.T) {
	top, ctx := startReplication(t, lab.Spec{Servers: 2}), testContext(t)
	primary, replica := top.Primary(), top.Servers[1]
	q := &model.TableQuestion{Primary: addr(primary), Replicas: []topology.Addr{addr(replica)}, Patience: time.Minute,
		Optional: []string{"scratch.*"}, Sought: []string{"lab.writes", "lab.invoices"}}
	compare := func() model.ServerTables { return servers(t, testConfig()).FindMissingTables(ctx, q).Servers[1] }

	// The primary stands for a promoted replica. The other one has a table of its own.
	must(t, primary.Exec(ctx, "CREATE TABLE lab.lost (a INT)", "CREATE TABLE lab.dropped (a INT)", "CREATE TABLE lab.churn (a INT)"))
	must(t, replica.Exec(ctx, "SET sql_log_bin=0", "SET GLOBAL read_only = OFF", "CREATE TABLE lab.reports (a INT)"))
	q.Former = servers(t, testConfig()).FindMissingTables(ctx, q).Listed
	must(t, primary.Exec(ctx, "DROP TABLE lab.dropped, lab.churn"))

	// An application creates and drops a table all the time.
	var churning sync.WaitGroup
	done := make(chan struct{})
	churning.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				if err := primary.Exec(ctx, "CREATE TABLE lab.churn (a INT)", "DROP TABLE lab.churn"); err != nil {
					t.Error(err)
					return
				}
			}
		}
	})
	for range 5 {
		if got := compare(); !got.IsCompared || len(got.Missing)+len(got.Left) > 0 {
			t.Errorf("with replicated statements: %+v", got)
		}
	}
	close(done)
	churning.Wait()

	must(t, primary.Exec(ctx, "SET sql_log_bin=0", "CREATE TABLE lab.invoices (a INT)", "CREATE VIEW lab.`v'1` AS SELECT 1",
		"CREATE DATABASE scratch", "CREATE TABLE scratch.t (a INT)", "SET sql_log_bin=1"))
	got := compare()
	if !slices.Equal(got.Missing, []string{"lab.invoices", "lab.v'1"}) || !slices.Equal(got.Found, []string{"lab.writes"}) {
		t.Errorf("with unlogged tables: %+v", got)
	}

	must(t, primary.Exec(ctx, "SET sql_log_bin=0", "DROP TABLE lab.lost", "SET sql_log_bin=1"))
	eventually(t, "a table that only the primary has lost", func() (bool, string) {
		got := compare()
		return slices.Equal(got.Left, []string{"lab.lost"}), fmt.Sprintf("%+v", got)
	})

	must(t, replica.StopReplication(ctx))
	must(t, primary.Exec(ctx, "CREATE TABLE lab.later (a INT)"))
	q.Patience = 0
	if got := compare(); got.IsCompared || len(got.Missing) > 0 || got.Error != "" {
		t.Errorf("with other GTIDs: %+v", got)
	}
}
