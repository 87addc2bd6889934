package mysql

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

var errDeposed = errors.New("another node leads")

// doAsLeader executes a step with a new leader that loses its role after some requests.
func doAsLeader(t *testing.T, step model.Step, r *model.Record, requests int) (isDone bool) {
	t.Helper()
	s := servers(t, testConfig())
	defer s.Close()
	s.Confirm = func(context.Context) error {
		if requests--; requests < 0 {
			return errDeposed
		}
		return nil
	}
	step.UndoList = r.Undo
	step.Announce = func(c model.Change) error {
		if requests < 0 {
			return errDeposed
		}
		r.Note(c.ToRecord(&step, r, nil), time.Now())
		return nil
	}
	err := s.Do(testContext(t), step)
	if !errors.Is(err, errDeposed) {
		must(t, err)
	}
	return err == nil
}

func TestTemporaryChangesSurviveTheLeader(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true}})
	source, replica := top.Servers[0], top.Servers[1]
	repoint := model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(source)}
	t.Run("each stop is recorded", func(t *testing.T) {
		for _, step := range []model.Step{repoint, {Kind: model.StartReplica, ChannelOptions: model.ChannelOptions{Reconnect: true}},
			{Kind: model.SetSemiSync, SemiSync: &model.SemiSyncPlan{}}} {
			step.Target, step.Source = repoint.Target, repoint.Source
			for requests, isDone := 0, false; !isDone; requests++ {
				detune(t, replica)
				eventually(t, "the receiver", func() (bool, string) {
					return look(t, replica).Source().IO == topology.ThreadYes, ""
				})
				var r model.Record
				isDone = doAsLeader(t, step, &r, requests)
				known := model.RunningThreads(look(t, replica).Source()).With(r.Undo.StoppedOn(""))
				if !known.Receiver || !known.Applier || (isDone && r.Undo.Has(model.StoppedThreads)) {
					t.Errorf("%s after %d requests: running or recorded: %+v, the record: %+v", step, requests, known, r.Undo)
				}
			}
		}
	})
	t.Run("relaxed syncing is recorded first, and a person's value stays", func(t *testing.T) {
		must(t, replica.Exec(testContext(t), "SET GLOBAL sync_binlog=1, GLOBAL innodb_flush_log_at_trx_commit=1"))
		var r model.Record
		for _, kind := range []model.StepKind{model.RelaxSyncing, model.RestoreSyncing} {
			for requests, isDone := 0, false; !isDone; requests++ {
				if kind == model.RelaxSyncing && !look(t, replica).MayLoseCommits {
					r = model.Record{}
				}
				isDone = doAsLeader(t, model.Step{Kind: kind, Target: addr(replica)}, &r, requests)
				if look(t, replica).MayLoseCommits && !r.Undo.Has(model.RelaxedSyncing) {
					t.Fatalf("%s after %d requests: no record", kind, requests)
				}
			}
			if want := kind == model.RelaxSyncing; look(t, replica).MayLoseCommits != want || r.Undo.Has(model.RelaxedSyncing) != want {
				t.Fatalf("after %s: %+v", kind, r.Undo)
			}
		}
		doAsLeader(t, model.Step{Kind: model.RelaxSyncing, Target: addr(replica)}, &r, 100)
		must(t, replica.Exec(testContext(t), "SET GLOBAL sync_binlog=7"))
		doAsLeader(t, model.Step{Kind: model.RestoreSyncing, Target: addr(replica)}, &r, 100)
		if row, _ := replica.Row(testContext(t), "SELECT @@sync_binlog AS n"); row["n"] != "7" {
			t.Errorf("sync_binlog is %s", row["n"])
		}
	})
	t.Run("the applier runs after a change of its settings, also a failed one", func(t *testing.T) {
		for _, variable := range []string{in(replica, "slave_parallel_threads", "replica_parallel_workers"), "unknown"} {
			err := servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.ConfigureApplier, Target: addr(replica),
				Settings: []model.Setting{{Name: variable, Value: "2"}}})
			if src := look(t, replica).Source(); (err != nil) != (variable == "unknown") || src.SQL != topology.ThreadYes {
				t.Errorf("%s: %v, %+v", variable, err, src)
			}
		}
	})
	t.Run("threads that a person has just started keep running", func(t *testing.T) {
		step := repoint
		step.Delay, step.Limits = topology.Duration(time.Hour), model.Limits{KeepsReceiver: true, KeepsApplier: true}
		twice(t, servers(t, testConfig()), step)
		if src := look(t, replica).Source(); src.IO == topology.ThreadNo || src.SQL == topology.ThreadNo {
			t.Errorf("%+v", src)
		}
	})
	t.Run("the next leader restores the workers", func(t *testing.T) {
		only(t, lab.MariaDB, "MySQL applies a relay log with its workers")
		must(t, replica.Exec(testContext(t), "STOP SLAVE", "SET GLOBAL slave_parallel_threads=4"))
		drain, r := model.Step{Kind: model.ApplyRelayLog, Target: addr(replica), BlocksWrites: true}, &model.Record{}
		wasSuspended := false
		for requests := 0; !doAsLeader(t, drain, r, requests); requests++ {
			wasSuspended = wasSuspended || r.Undo.Earlier(model.SuspendedSettings).Suspended.Workers == 4
		}
		row, err := replica.Row(testContext(t), "SELECT @@slave_parallel_threads AS n")
		must(t, err)
		if !wasSuspended || row["n"] != "4" || r.Undo.Earlier(model.SuspendedSettings).Suspended.Workers != 0 {
			t.Errorf("suspended: %t; it has %s workers, and the record has %+v", wasSuspended, row["n"], r.Undo)
		}
	})
}

func TestOnlyAPromotionChangesTheSyncingThatAPersonHasSet(t *testing.T) {
	replica := startReplication(t, lab.Spec{Servers: 2}).Servers[1]
	must(t, replica.Exec(testContext(t), "SET GLOBAL sync_binlog=7"))
	for _, tt := range []struct {
		kind model.StepKind
		want string
	}{{model.RestoreSyncing, "7"}, {model.Promote, "1"}} {
		twice(t, servers(t, testConfig()), model.Step{Kind: tt.kind, Target: addr(replica),
			Settings: []model.Setting{{Method: model.SetGlobal, Name: "sync_binlog", Value: "1"}}})
		if row, err := replica.Row(testContext(t), "SELECT @@sync_binlog AS n"); row["n"] != tt.want {
			t.Errorf("after %s, sync_binlog is %s, %v", tt.kind, row["n"], err)
		}
	}
}
