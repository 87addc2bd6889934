package cli

import (
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func ms(n int) topology.Duration { return topology.Duration(time.Duration(n) * time.Millisecond) }

func at(n int) time.Time { return noon.Add(ms(n).D()) }

func some(d topology.Duration) *topology.Duration { return &d }

// healthyStatus is a fleet of two sidecars and a witness, and one cluster.
func healthyStatus() api.Status {
	return api.Status{
		Node: "r1", Version: "0.1.0", Leader: "r1", Term: 4, Index: 120, TakenAt: noon,
		Nodes: []api.NodeStatus{
			{Name: "r1", API: "r1:3030", Raft: "r1:3031", Role: "leader", Version: "0.1.0", ReportAge: some(ms(90)), Lease: some(ms(1900)), ProxyVersion: "2.7.3", AppliedEpochs: map[string]uint64{"main": 42}, WriterModes: modes(topology.Open)},
			{Name: "r2", API: "r2:3030", Raft: "r2:3031", Role: "follower", Version: "0.1.0", ReportAge: some(ms(130)), Lease: some(ms(1870)), ProxyVersion: "2.7.3", AppliedEpochs: map[string]uint64{"main": 42}, WriterModes: modes(topology.Open)},
			{Name: "r3", API: "r3:3030", Raft: "r3:3031", Role: "follower", Version: "0.1.0", ReportAge: some(ms(60)), Lease: some(ms(1940)), Witness: true},
		},
		Clusters: []api.ClusterStatus{{
			Name: "main", State: model.StateHealthy, Epoch: 42, Primary: "a:3306", Mode: topology.Open, Writes: model.Writes{Possible: model.WritesPossible},
			Failover: policy.Automatic, Durability: policy.SemiSync,
			Message: "main is well: a:3306 is the primary, 2 replicas replicate",
			Servers: []api.ServerStatus{
				{Addr: "a:3306", Role: "primary", Reach: topology.Up, Version: "10.11.8-MariaDB", ReadingAge: some(ms(70)), Observers: []api.Observer{
					{Node: "r1", Age: ms(140), Reach: topology.Answered}, {Node: "r2", Age: ms(70), Reach: topology.Answered}, {Node: "r3", Age: ms(90), Reach: topology.Answered},
				}},
				{Addr: "b:3306", Role: "replica", Reach: topology.Up, ReadOnly: true, Source: "a:3306", IO: topology.ThreadYes, SQL: topology.ThreadYes, Lag: some(0), ServesReads: true, Version: "10.11.8-MariaDB"},
				{Addr: "long-name-of-a-host.example:3306", Role: "replica", Reach: topology.Up, ReadOnly: true, Source: "b:3306", IO: topology.ThreadYes, SQL: topology.ThreadYes, Lag: some(ms(4000)), Version: "10.11.8-MariaDB"},
			},
		}},
	}
}

// sharedStatus is a fleet in which each sidecar monitors a part of the servers. One sidecar
// cannot reach b, and there are no views of the last server.
func sharedStatus() api.Status {
	s := healthyStatus()
	for n := range s.Nodes {
		s.Nodes[n].Sharded = true
	}
	list := s.Clusters[0].Servers
	list[1].ReadingAge, list[1].Observers = some(ms(4100)),
		[]api.Observer{{Node: "r1", Age: ms(40), Reach: topology.TimedOut},
			{Node: "r3", Age: ms(610), Reach: topology.Answered}}
	list[2].Reach, list[2].ReadingAge = topology.Unclear, some(ms(7200))
	return s
}

// troubledStatus is a fleet during a failover. One sidecar is silent.
func troubledStatus() api.Status {
	s := healthyStatus()
	s.Nodes[0].AppliedEpochs = map[string]uint64{"main": 44, "other": 7}
	s.Nodes[1].Problems = []string{"ProxyDrift: two rows of hostgroup 10 were repaired", "the admin interface is slow"}
	s.Nodes[2] = api.NodeStatus{Name: "r3", API: "r3:3030", Role: "silent", ReportAge: some(ms(12_000)), Lease: some(0),
		ProxyVersion: "2.7.3", AppliedEpochs: map[string]uint64{"main": 41}}
	c := &s.Clusters[0]
	c.Message = "failing over from a:3306 to b:3306: waiting for r3's lease"
	c.State, c.Mode = model.StateFailingOver, topology.Fenced
	c.Writes = model.Writes{Possible: model.WritesImpossible,
		Cause: "The failover from a:3306 to b:3306 is in progress."}
	c.Activity = "waiting for the lease of r3"
	c.Servers[0] = api.ServerStatus{Addr: "a:3306", Role: "primary", Reach: topology.Down, Version: "10.11.8-MariaDB"}
	c.Servers[1].IO = topology.ThreadConnecting
	c.Servers[2] = api.ServerStatus{Addr: "c:3306", Role: "unknown", Reach: topology.Unclear}
	c.Findings = []model.Finding{deadPrimary(), {Code: "ReplicaIsWritable", Server: "d:3306", Priority: 5,
		Message: "replica d:3306 accepts writes"}}
	c.Recovery = &model.Recovery{Intent: failedOver().Intent, Outcome: model.InProgress, To: "b:3306"}
	c.Recovery.Intent.Epoch = 44
	s.Clusters = append(s.Clusters, api.ClusterStatus{
		Name: "other", Failover: policy.Manual, Writes: model.Writes{Possible: model.WritesImpossible, Cause: "X:3306 and y:3306 are both writable.", Actions: toFix("set one of them read-only")}, Message: "no primary can be adopted: two servers are writable",
		Refusals: []model.Refusal{{Rule: "two_writers", Subject: "x:3306",
			Message: "x:3306 and y:3306 are both writable", Remedy: "set one of them read-only"}},
	})
	return withNextSteps(s)
}

func modes(m topology.Mode) map[string]topology.Mode { return map[string]topology.Mode{"main": m} }

// blockedStatus is a fleet after a failover. Semi-sync blocks the writes, because replication is
// stopped on both replicas. One of them is in downtime.
func blockedStatus() api.Status {
	s := healthyStatus()
	c := &s.Clusters[0]
	c.State = model.StateWritesBlocked
	c.Writes = model.Writes{
		Possible: model.WritesImpossible, Affected: "All clients", Since: noon.Add(-90 * time.Second),
		Cause:   "Replication was stopped manually on b:3306 and c:3306. Commits are waiting for an acknowledgement. No data has been lost.",
		Actions: advice.Describe("main", "", advice.StartReplica.On("b:3306", "c:3306")),
	}
	c.Servers = c.Servers[:2]
	c.Servers[1].IO, c.Servers[1].SQL, c.Servers[1].ServesReads = topology.ThreadNo, topology.ThreadNo, false
	last := failedOver()
	last.RoutedAt = noon.Add(-2 * time.Minute)
	c.Last = &last
	c.Downtimes = []model.Downtime{{Server: "b:3306", Until: noon.Add(time.Hour), Reason: "new disks", By: "root"}}
	c.FailoverBlockers = refusals()[:1]
	c.Findings = []model.Finding{{Code: "ReplicationStopped", Server: "b:3306", Priority: 4,
		Message: "replica b:3306: replication is stopped"}}
	return withNextSteps(s)
}

// alone is the status from a node that reaches no other node. others are the addresses of those
// nodes.
func alone(node string, others ...string) api.Status {
	s := healthyStatus()
	s.Node, s.Leader = node, ""
	for i := range s.Nodes {
		n := &s.Nodes[i]
		*n = api.NodeStatus{Name: n.Name, API: n.API, Role: "unknown"}
		switch {
		case n.Name == node:
			n.Role, n.Version, n.Lease, n.ProxyVersion, n.WriterModes = "candidate", "0.1.0", some(0), "2.7.3",
				modes(topology.Fenced)
		case len(others) > 0:
			n.API, others = others[0], others[1:]
		}
	}
	s.Clusters[0].Writes = model.Writes{Possible: model.WritesUnknown, Cause: node +
		" is not the leader and cannot reach the leader."}
	return s
}

func deadPrimary() model.Finding {
	return model.Finding{
		Code: "DeadMaster", Server: "a:3306", Priority: 1, Recovery: model.KindFailover,
		Message:  "primary a:3306 is dead: 3 of 3 sidecars cannot reach it and no replica receives from it",
		Evidence: []string{"r1: a:3306 refused the connection 0.1s ago", "b:3306: IO thread connecting\nto a:3306"},
	}
}

func steps() []model.StepResult {
	return []model.StepResult{
		{Step: model.Step{Kind: model.FenceProxies, Mode: topology.Fenced}, Started: at(20), Took: ms(60), Node: "r1"},
		{Step: model.Step{Kind: model.SetReadOnly, Target: "a:3306", Optional: true}, Started: at(20), Took: ms(5), Node: "r1", Error: "dial tcp a:3306: connection refused"},
		{Step: model.Step{Kind: model.Promote, Target: "b:3306"}, Started: at(85), Took: ms(40), Node: "r1"},
		{Step: model.Step{Kind: model.Repoint, Target: "c:3306", Source: "b:3306"}, Started: at(2600), Took: ms(12), Node: "r2"},
	}
}

func failedOver() model.Recovery {
	return model.Recovery{
		Intent: model.Intent{
			ID: "main-41", Cluster: "main", Kind: model.KindFailover, From: "a:3306", To: "b:3306", Epoch: 44,
			At: noon, Reason: "primary a:3306 is dead",
			Failure: model.Failure{Code: "DeadMaster", Evidence: deadPrimary().Evidence, LastWritable: at(-700)},
		},
		Outcome: model.Succeeded, To: "b:3306", Steps: steps(), RoutedAt: at(130), EndedAt: at(2620), WritesHeldAt: at(22),
		WritesOpenedAt: at(150),
		Lost: []model.LostPart{{Message: "0-1-77 was executed on a:3306 only", Set: gtid.MustParse("0-1-(77)"),
			Precision: model.LossEstimated}},
		Acknowledged: &model.Acknowledgement{By: "alice", Comment: "disk replaced", At: at(3_600_000)},
	}
}

func switchedOver() model.Recovery {
	return model.Recovery{
		Intent: model.Intent{
			ID: "main-42", Request: "S1", Cluster: "main", Kind: model.KindSwitchover, From: "a:3306", To: "b:3306", Epoch: 43, At: noon,
			Reason: "asked for", By: "alice", Chosen: true,
		},
		Outcome: model.Succeeded, To: "b:3306", Steps: steps()[2:3], RoutedAt: at(120), EndedAt: at(200),
		WritesHeldAt:   at(10),
		WritesOpenedAt: at(130),
	}
}

func rolledBack() model.Recovery {
	r := switchedOver()
	r.Intent.ID, r.Outcome, r.To, r.RoutedAt, r.WritesOpenedAt = "main-43", model.RolledBack, "a:3306", time.Time{},
		time.Time{}
	r.Steps = []model.StepResult{{Step: model.Step{Kind: model.CatchUp, Target: "b:3306"}, Started: at(40),
		Took: ms(900), Node: "r1", Error: "timed out"}}
	r.Error = "b:3306 did not catch up within 1s"
	return r
}

// hooked is a switchover with hook results.
func hooked() model.Recovery {
	r := switchedOver()
	r.Hooks = []model.HookResult{
		{Hook: policy.BeforeSwitchover, Number: 1, Command: "commands.may-switch", Started: at(-500), Took: ms(400), Node: "r1", Output: "asked\n\x1b[2Jyes"},
		{Hook: policy.AfterSwitchover, Number: 1, Command: "commands.page", Started: at(210), Took: ms(90), Node: "r1", Exit: 7, Output: "no such pager", Error: "it exited with code 7"},
	}
	r.PendingHooks = policy.AfterSwitchover
	return r
}

// stopped is a failover that a hook stopped.
func stopped() model.Recovery {
	r := failedOver()
	r.Outcome, r.To, r.Steps, r.RoutedAt, r.Acknowledged = model.Aborted, "a:3306", nil, time.Time{}, nil
	r.Lost = nil
	r.WritesHeldAt, r.WritesOpenedAt = time.Time{}, time.Time{}
	r.Intent.Epoch = 0
	r.Error = `hook before_failover 1 failed on r1: it exited with code 3; it said "not now"`
	r.Hooks = []model.HookResult{{Hook: policy.BeforeFailover, Number: 1, Command: "commands.may-fail-over",
		Started: at(10), Took: ms(400), Node: "r1", Exit: 3, Output: "not now", Error: "it exited with code 3"}}
	return r
}

// outage is an outage of the primary that ended without a failover.
func outage() model.Recovery {
	r := stopped()
	r.Intent.ID, r.Intent.Kind, r.Intent.To, r.Hooks, r.EndedAt = "main-41.2", model.KindOutage, "", nil, at(42_000)
	r.Error = "the policy for cluster main is set to failover: manual"
	return r
}

// pausedStatus is a paused cluster whose primary is dead.
func pausedStatus() api.Status {
	s := healthyStatus()
	c, pause := &s.Clusters[0], model.Paused{By: "ann", Reason: "new switch", At: noon.Add(-time.Hour),
		Until: noon.Add(time.Hour)}
	held := model.Refusal{Rule: "paused", Message: "cluster main is " + pause.String(),
		Remedy: "run `remora resume main`, or `remora failover main`", Overridable: true}
	c.State, c.Paused, c.Suppressed = model.StateWriterDown, &pause, []string{"failover from a:3306 to b:3306"}
	c.Writes = model.Writes{Possible: model.WritesImpossible, Actions: advice.Describe("main", "",
		advice.Resume.Now()),
		Cause: "Primary a:3306 is dead. Remora will not fail over: " + held.Message + "."}
	c.Refusals, c.FailoverBlockers = []model.Refusal{held}, []model.Refusal{held}
	c.Findings = []model.Finding{{Code: "Paused", Priority: 5, Message: held.Message}}
	last := suppressed()
	c.Last = &last
	return withNextSteps(s)
}

// suppressed is a failover that a pause prevented.
func suppressed() model.Recovery {
	r := stopped()
	r.Intent.ID, r.Intent.Kind, r.Hooks = "main-41.3", model.KindSuppressed, nil
	r.Error = "cluster main is paused by ann: new switch"
	return r
}

func refusals() []model.Refusal {
	return []model.Refusal{
		{Rule: "anti_flap", Message: "the last failover of main ended 3m ago", Remedy: "acknowledge it with `remora recovery ack main`", Overridable: true},
		{Rule: "errant", Subject: "c:3306", Message: "c:3306 has 2 transactions that a:3306 does not have: 0-3-5", Remedy: "rebuild c:3306, or set errant: tolerate"},
	}
}

// possible is the answer to a dry run of a possible switchover.
func possible() api.RecoveryReply {
	in := switchedOver().Intent
	return api.RecoveryReply{
		Decision: model.Decision{
			Message: "switching over to b:3306", Intent: &in,
			Checks: []model.Check{
				{Name: "primary", OK: true, Message: "a:3306 answers and is writable"},
				{Name: "lag", OK: true, Message: "b:3306 lags 0s, at most 1s is allowed"},
			},
		},
		Plan:        plan(),
		DirectUsers: []string{"backup", "monitor"},
		Disconnects: []diagnostics.PinnedSessions{
			{User: "shop", Client: "10.0.0.7", Hostgroup: 10, Reason: "temporary table", Count: 1},
			{User: "jobs", Client: "10.0.0.8", Hostgroup: 10, Reason: "GET_LOCK", Count: 2},
		},
		Transactions: []string{"session 42 of report from 10.0.0.9:40122 (INSERT in a transaction for 14s)"},
	}
}

// lagging is the answer to the dry run of a forced switchover to a replica that lags.
func lagging() api.RecoveryReply {
	r := possible()
	r.DirectUsers = nil
	r.Disconnects, r.Transactions, r.Decision.Intent.Deadline = nil, nil, noon.Add(10*time.Second)
	r.Decision.Overridden = []model.Refusal{{Rule: "lag", Subject: "b:3306", Overridable: true,
		Effect:  "writes wait until b:3306 has caught up",
		Message: "b:3306 is lagging by 40s, which is more than 1.0s", Remedy: "wait until the server has caught up, or raise the limit"}}
	return r
}

func plan() []model.Stage {
	return []model.Stage{
		{{Kind: model.FenceProxies, Mode: topology.Paused, Reason: "writes are held while the primary changes"}},
		{{Kind: model.SetReadOnly, Target: "a:3306", GracePeriod: ms(2000), Reason: "a:3306 must stop accepting writes"}},
		{{Kind: model.Promote, Target: "b:3306", Reason: "b:3306 has all that a:3306 executed"}},
		{
			{Kind: model.Repoint, Target: "a:3306", Source: "b:3306", Reason: "the old primary becomes a replica"},
			{Kind: model.Repoint, Target: "c:3306", Source: "b:3306", Wait: ms(500), Optional: true, Reason: "c:3306 follows"},
		},
	}
}

// refusedDryRun is the answer to a dry run of a refused switchover.
func refusedDryRun() api.RecoveryReply {
	return api.RecoveryReply{
		Decision: model.Decision{
			Message: "no candidate is fit",
			Checks: []model.Check{
				{Name: "primary", OK: true, Message: "a:3306 answers and is writable"},
				{Name: "lag", OK: false, Message: "b:3306 lags 40s, at most 1s is allowed"},
			},
			Candidates: candidates(), Refusals: refusals(),
		},
		Findings: []model.Finding{{Code: "ErrantGTID", Server: "c:3306", Priority: 6,
			Message: "c:3306 has transactions of its own"}},
	}
}

func candidates() []model.Candidate {
	return []model.Candidate{
		{Addr: "b:3306", Eligible: true, Rank: []string{"has received the most", "same data center"}},
		{Addr: "c:3306", Refusals: refusals()[1:]},
	}
}

// forced is the answer to the dry run of a forced failover.
func forced() api.RecoveryReply {
	overridden := refusals()[:1]
	overridden[0].Effect = "all replicas and all writes move to b:3306"
	in := failedOver().Intent
	in.Waived, in.By = model.Waived{model.RuleAlive}, "alice"
	return api.RecoveryReply{
		Decision: model.Decision{
			Message: "failing over to b:3306", Intent: &in, Candidates: candidates(), Overridden: overridden,
			Loss: []string{"12 transactions executed on primary a:3306 (last seen 3s ago) that b:3306 has not received: 0-1-88"},
		},
		Plan: plan(),
	}
}

func verdict() model.Examination {
	f := forced()
	f.Decision.Refusals, f.Decision.Overridden = refusals()[:1], nil
	return model.Examination{
		Cluster: "main", Findings: []model.Finding{deadPrimary()}, Decision: f.Decision, Plan: f.Plan,
		Repairs: []model.Step{{Kind: model.SetReadOnly, Target: "d:3306", Reason: "replica d:3306 is writable"}},
	}
}

func toFix(text string) []advice.Action {
	return advice.Describe("", "", advice.Read.Now().Saying("%s", text))
}

// withNextSteps adds what the leader derives from the answer about writes.
func withNextSteps(s api.Status) api.Status {
	for n := range s.Clusters {
		c := &s.Clusters[n]
		c.Next = model.NextStep{Cause: c.Writes.Cause, Actions: c.Writes.Actions}
	}
	return s
}
