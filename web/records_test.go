package web_test

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// records returns the recoveries as the API does.
func (s *state) records() []api.RecoveryRecord {
	list := slices.Clone(s.recoveries)
	for i := range list {
		list[i].Loss = list[i].Recovery.Loss()
	}
	return list
}

func pastFailover() api.RecoveryRecord {
	begin := time.Now().UTC().Add(-6 * time.Minute)
	at := func(ms int) time.Time { return begin.Add(time.Duration(ms) * time.Millisecond) }
	step := func(ms, took int, s model.Step) model.StepResult {
		return model.StepResult{
			Step:    s,
			Started: at(ms),
			Took:    policy.Duration(time.Duration(took) * time.Millisecond),
			Node:    "node1",
		}
	}
	r := model.Recovery{
		Intent: model.Intent{
			ID: "orders-16", Cluster: "orders", Kind: model.KindFailover, From: "db1:3306",
			To:     "db2:3306",
			Reason: "primary db1:3306 is dead: 3 of 3 sidecars cannot connect, no replica receives from it",
			Epoch:  118, At: at(438),
			Failure: model.Failure{Code: "DeadMaster",
				Evidence: []string{
					"node1, node2, node3: connection refused, 3 times each",
					"db2:3306, db3:3306, db4:3306 receive nothing from db1:3306",
				},
				LastWritable: at(0)},
		},
		Outcome:        model.Succeeded,
		To:             "db2:3306",
		RoutedAt:       at(781),
		EndedAt:        at(1074),
		WritesHeldAt:   at(460),
		WritesOpenedAt: at(900),
		Steps: []model.StepResult{
			step(
				460,
				18,
				model.Step{
					Kind:   model.FenceProxies,
					Mode:   topology.Fenced,
					Reason: "a proxy may still send writes to db1:3306",
				},
			),
			step(
				460,
				31,
				model.Step{
					Kind:   model.StopReceiving,
					Target: "db2:3306",
					Source: "db1:3306",
					Reason: "it acknowledges nothing more",
				},
			),
			step(
				491,
				164,
				model.Step{Kind: model.ApplyRelayLog, Target: "db2:3306", Reason: "db2:3306 must apply its relay log"},
			),
			step(655, 31, model.Step{Kind: model.Promote, Target: "db2:3306", Reason: "db2:3306 becomes the primary"}),
			step(760, 21, model.Step{Kind: model.CommitRoute, Target: "db2:3306", Reason: "proxies send writes to it"}),
			step(
				900,
				174,
				model.Step{Kind: model.Repoint, Target: "db4:3306", Source: "db2:3306", Reason: "it follows the new primary"},
			),
		},
		Hooks: []model.HookResult{{Hook: "after_failover", Number: 1, Command: "notify.sh", Started: at(1100),
			Took: policy.Duration(310 * time.Millisecond), Node: "node1", Output: "Sent message to channel database-alerts"}},
	}
	return api.RecoveryRecord{Recovery: r, Writes: r.Interruption()}
}

func pastSwitchover() api.RecoveryRecord {
	r := pastFailover().Recovery
	r.Intent = model.Intent{ID: "orders-15", Cluster: "orders", Kind: model.KindSwitchover, From: "db3:3306",
		To: "db1:3306", By: "ana (token ops)", Reason: "ana asked for it: new disks", At: r.Intent.At}
	r.To, r.Hooks = "db1:3306", nil
	for _, t := range []*time.Time{&r.Intent.At, &r.RoutedAt, &r.EndedAt, &r.WritesHeldAt, &r.WritesOpenedAt} {
		*t = t.AddDate(0, 0, -18)
	}
	for i := range r.Steps {
		r.Steps[i].Started = r.Steps[i].Started.AddDate(0, 0, -18)
	}
	return api.RecoveryRecord{Recovery: r, Writes: r.Interruption()}
}

func report() diagnostics.Report {
	grant := "GRANT REPLICATION SLAVE, BINLOG MONITOR, SELECT ON *.* TO 'remora'@'10.0.%'"
	return diagnostics.Report{Node: "node1", Clusters: []string{"catalog"}, Servers: 20, Sidecars: 3, Checks: 50,
		Ready: true,
		Findings: []diagnostics.Finding{
			{Check: "privileges", Severity: diagnostics.Warning, Cluster: "catalog", Location: "cat2:3306",
				Message: "Remora's account is missing REPLICATION SLAVE, BINLOG MONITOR and SELECT",
				Reason:  "Remora would not be able to save transactions that exist only on a failed primary",
				Advice:  diagnostics.Advice{Place: diagnostics.OnPrimary, Target: "cat2:3306", Statements: []string{grant}}},
			{
				Check:    "durability",
				Severity: diagnostics.Warning,
				Cluster:  "catalog",
				Location: "cat1:3306",
				Message:  "sync_binlog is 0",
				Reason:   "after a power failure, the server can lack transactions that clients know to be committed",
				Advice: diagnostics.Advice{
					Place:      diagnostics.OnServer,
					Target:     "cat1:3306",
					Statements: []string{"SET GLOBAL sync_binlog = 1"},
				},
				Fix: &diagnostics.Fix{},
			},
			{
				Check:    "clock",
				Severity: diagnostics.Unknown,
				Location: "node3",
				Message:  "the clock could not be read",
				Reason:   "times in the history may differ",
			},
			{
				Check:    "nodes",
				Severity: diagnostics.Hint,
				Location: "node1",
				Message:  "all sidecars are in one data center",
				Reason:   "without this data center there is no failover",
				Advice:   diagnostics.Advice{Text: "run a witness in another data center"},
			},
		}}
}
