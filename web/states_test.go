package web_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// state is everything that the mock server answers.
type state struct {
	fleet      api.Fleet
	clusters   map[string]api.ClusterStatus
	recoveries []api.RecoveryRecord
	events     []event
	report     diagnostics.Report
	kv         []topology.Stored
	files      []topology.File
	refusals   []model.Refusal // of a switchover without force
	failure    string          // refuses each request, but no dry run
	lags       bool            // the target of a switchover never catches up
}

func ago(d time.Duration) time.Time { return time.Now().UTC().Add(-d) }

func lasting(d time.Duration) *topology.Duration {
	t := topology.Duration(d)
	return &t
}

// healthy returns a cluster with three replicas, of which one replicates from another.
func healthy(name, host string) api.ClusterStatus {
	addr := func(n int) topology.Addr { return topology.Addr(fmt.Sprintf("%s%d:3306", host, n)) }
	c := api.ClusterStatus{
		Name: name, State: model.StateHealthy, Epoch: 119, Primary: addr(2), Mode: topology.Open,
		Message: name + ": nothing to do", Findings: []model.Finding{}, FailoverBlockers: []model.Refusal{},
		Failover: policy.Automatic, Durability: policy.SemiSync, Downtimes: []model.Downtime{},
		Availability: model.AvailabilityOf(name, model.Writes{Possible: model.WritesPossible}, "", nil),
	}
	c.Readiness = model.Readiness{Level: model.ReadyWithoutLoss, Message: "ready, without loss (semi_sync)", Target: addr(3),
		Outage: model.Estimate{IsKnown: true, Least: *lasting(time.Second / 10), Expected: *lasting(300 * time.Millisecond),
			Most: *lasting(4 * time.Second)}}
	for n, source := range []int{2, 0, 2, 2, 4} {
		i := api.ServerStatus{Addr: addr(n + 1), Role: "primary", Reach: topology.Up, ServesReads: true,
			Version: "10.11.14-MariaDB-log", Executed: fmt.Sprintf("0-2-%d", 88412), ReadingAge: lasting(61 * time.Millisecond)}
		if source > 0 {
			i.Acknowledges = source == 2
			i.Role, i.Source, i.ReadOnly, i.IO, i.SQL, i.Lag = "replica", addr(source), true, topology.ThreadYes,
				topology.ThreadYes, lasting(0)
		}
		for _, observer := range []string{"node1", "node2", "node3"} {
			i.Observers = append(
				i.Observers,
				api.Observer{Node: observer, Age: *lasting(84 * time.Millisecond), Reach: topology.Answered},
			)
		}
		c.Servers = append(c.Servers, i)
	}
	for _, n := range []string{"node1", "node2", "node3"} {
		c.Proxies = append(
			c.Proxies,
			topology.Proxy{Node: n, Seen: ago(0), Epoch: 119, Writer: addr(2), Mode: topology.Open},
		)
	}
	return c
}

func (s *state) add(c api.ClusterStatus, summary string, last *api.LastRecovery) {
	r := api.ClusterRow{
		Name: c.Name, State: c.State, Summary: summary, Primary: c.Primary, Epoch: c.Epoch, Activity: c.Activity,
		Last: last, Paused: c.Paused, AloneSince: c.AloneSince,
		Readiness: api.ShortReadiness{Level: c.Readiness.Level, Message: c.Readiness.Message},
		Availability: api.ShortAvailability{Possible: c.Availability.Possible, Headline: c.Availability.Headline,
			Cause: c.Availability.Cause},
	}
	for _, i := range c.Servers {
		if i.Addr != c.Primary {
			r.Replicas.Total++
			if i.IO == topology.ThreadYes && i.SQL == topology.ThreadYes {
				r.Replicas.Running++
			}
		}
	}
	for _, p := range c.Proxies {
		r.Proxies.Total++
		if p.Epoch == c.Epoch && !p.Hung {
			r.Proxies.Current++
		}
	}
	if len(c.Findings) > 0 {
		r.Findings = api.FindingCount{Priority: c.Findings[0].Priority, Count: len(c.Findings)}
	}
	s.clusters[c.Name] = c
	s.fleet.Clusters = append(s.fleet.Clusters, r)
	if c.Availability.Possible != model.WritesPossible {
		s.fleet.Availability = c.Availability
	}
}

// allHealthy is a fleet in which all clients can write.
func allHealthy() *state {
	s := &state{clusters: map[string]api.ClusterStatus{}}
	s.fleet = api.Fleet{Node: "node1", Leader: "node1", Term: 4, TakenAt: ago(0)}
	for n, role := range []string{"leader", "follower", "follower"} {
		s.fleet.Nodes = append(s.fleet.Nodes, api.NodeStatus{ProxyState: api.ProxyCurrent,
			Name: fmt.Sprintf("node%d", n+1), API: fmt.Sprintf("10.0.0.1%d:3030", n+1), Role: role, Version: "0.1.0",
			ReportAge: lasting(84 * time.Millisecond), Leased: true, ProxyVersion: "2.7.2"})
	}
	s.fleet.Availability = model.Availability{Possible: model.WritesPossible,
		Headline: "Clients can write in all 5 clusters"}
	last := func(kind model.Kind, age time.Duration) *api.LastRecovery {
		return &api.LastRecovery{ID: "catalog-7", Kind: kind, At: ago(age), To: "cat2:3306", Outcome: "succeeded"}
	}
	paused := healthy("analytics", "dw")
	paused.Paused = &model.Paused{
		By:     "ben (token ops)",
		Reason: "MariaDB upgrade",
		At:     ago(2 * time.Hour),
		Until:  ago(-time.Hour),
	}
	s.add(paused, "Healthy", last(model.KindSwitchover, 2*time.Hour))
	s.add(healthy("catalog", "cat"), "Healthy", last(model.KindSwitchover, 17*24*time.Hour))
	s.add(healthy("payments", "pay"), "Healthy", last(model.KindFailover, 60*24*time.Hour))
	s.add(healthy("sessions", "ses"), "Healthy", last(model.KindSwitchover, 17*24*time.Hour))
	s.add(healthy("users", "usr"), "Healthy", nil)
	s.recoveries = []api.RecoveryRecord{pastFailover(), pastSwitchover()}
	s.events = []event{
		{ID: 1, At: ago(2 * time.Hour), Kind: "paused", Cluster: "analytics", By: "ben (token ops)",
			Title: "Paused automatic failover", Message: "Paused for 3h: MariaDB upgrade"},
		{ID: 2, At: ago(6 * time.Minute), Kind: "finding_appeared", Cluster: "orders", Title: "db1:3306 is down",
			Message: "db1:3306 is down."},
		{ID: 3, At: ago(6 * time.Minute), Kind: "recovery_ended", Cluster: "orders", Recovery: "orders-16",
			Title:   "Completed the failover from db1:3306 to db2:3306",
			Message: "The failover of orders succeeded: db2:3306 is the primary. Writes were impossible for 900ms. Lost: writes on db1:3306 after it was last seen (90ms before the failover started) are unknown."},
	}
	s.report = report()
	s.kv = []topology.Stored{
		{Store: "east", Epoch: 119, Document: &topology.Document{}},
		{Store: "west", Epoch: 117, Changes: []topology.Change{
			{Cluster: "analytics", Key: "mysql/master/analytics", Actual: "dw1:3306", Expected: "dw2:3306"}}},
		{Store: "north", Error: "connection refused"},
	}
	s.files = []topology.File{
		{Node: "node1", Destination: "/etc/haproxy/haproxy.cfg", Valid: true, Message: "rendered"},
		{
			Node:        "node2",
			Destination: "/etc/haproxy/haproxy.cfg",
			Message:     "the command haproxy -c failed with exit code 1",
		},
	}
	return s
}

// partly is a fleet in which some clients cannot write, because a proxy does not answer.
func partly() *state {
	s := allHealthy()
	c := healthy("orders", "db")
	c.State = model.StateDegraded
	c.Availability = model.Availability{
		Possible: model.WritesPartly,
		Headline: "Some clients of orders cannot write",
		Cluster:  "orders",
		Affected: "Clients that use the proxy on node3",
		Since:    ago(6 * time.Minute),
		Cause:    "ProxySQL on node3 is not responding. Its last known route is db1:3306, which is down.",
		Actions:  advice.Describe("orders", "", advice.RestartProxy.At("node3")),
	}
	c.Proxies[2] = topology.Proxy{
		Node:   "node3",
		Seen:   ago(0),
		Epoch:  117,
		Writer: "db1:3306",
		Mode:   topology.Open,
		Hung:   true,
		Error:  "no response from 127.0.0.1:6032 since 03:08:14 UTC",
	}
	for i := range c.Servers {
		c.Servers[i].DataCenter = []string{"west", "east"}[i%2]
	}
	old := &c.Servers[0]
	*old = api.ServerStatus{Addr: old.Addr, Role: "detached", Reach: topology.Down, Version: old.Version}
	c.Findings = []model.Finding{
		{Code: "ProxyBehind", Node: "node3", Priority: 2, Title: "ProxySQL on node3 does not have the current route",
			Message:  "the proxy on node3 is not responding, so Remora cannot fence it",
			Evidence: []string{"node3: no response from 127.0.0.1:6032, 1460 attempts"},
			Actions:  toFix("restart ProxySQL on node3")},
		{
			Code:     "ReplicaDead",
			Server:   "db1:3306",
			Priority: 4,
			Title:    "db1:3306 is down",
			Message:  "db1:3306 is down: 3 of 3 sidecars get connection refused",
			Actions:  toFix("start the server; Remora then makes it a replica"),
		},
	}
	c.FailoverBlockers = []model.Refusal{
		{Rule: "anti_flap", Message: "no automatic failover for 10m after the last one, until 03:18:16 UTC",
			Remedy: "acknowledge the last recovery"},
	}
	c.Readiness = notReady(c.FailoverBlockers[0].Message)
	last := pastFailover().Recovery
	c.Last = &last
	s.add(c, "ProxySQL on node3 is not responding", &api.LastRecovery{ID: "orders-16", Kind: model.KindFailover,
		At: ago(6 * time.Minute), To: "db2:3306", Outcome: "succeeded"})
	s.fleet.Nodes[2].ProxyState, s.fleet.Nodes[2].ProxyFault = api.ProxyUnknown, c.Proxies[2].Fault()
	return s
}

// nobody is a fleet in which nobody can write to a cluster until an operator acts.
func nobody() *state {
	s := allHealthy()
	c := healthy("orders", "db")
	c.State, c.Readiness = model.StateWritesBlocked, notReady("no replica is replicating")
	for n := range c.Servers {
		if c.Servers[n].Role == "replica" {
			c.Servers[n].IO, c.Servers[n].SQL, c.Servers[n].Lag = topology.ThreadNo, topology.ThreadNo, nil
			c.Servers[n].Acknowledges = false
		}
	}
	c.Availability = model.Availability{
		Possible: model.WritesImpossible,
		Headline: "Clients of orders cannot write",
		Cluster:  "orders",
		More:     2,
		Affected: "All clients",
		Since:    ago(6 * time.Minute),
		Cause:    "Somebody stopped replication on all 4 replicas. Commits wait until a replica acknowledges them.",
		Actions:  toFix("Run START REPLICA on each replica. Remora does not start what someone stopped."),
	}
	c.Findings = []model.Finding{{Code: "SemiSyncBlocked", Priority: 1, Server: c.Primary,
		Title:   "Semi-sync is blocking commits",
		Message: "commits on db2:3306 wait for acknowledgements", Actions: toFix("start replication on the replicas")}}
	s.add(c, "Commits wait: no replica acknowledges them", nil)
	return s
}

func notReady(why string) model.Readiness {
	return model.Readiness{Level: model.NotReady, Message: "not ready: " + why}
}

// withDeadReplica has three servers, of which db3 does not answer.
func withDeadReplica() api.ClusterStatus {
	c := healthy("orders", "db")
	c.Servers = c.Servers[:3]
	c.Servers[2].Reach, c.Servers[2].Acknowledges = topology.Down, false
	c.Readiness = notReady("db1:3306 would have too few semi-sync replicas")
	c.Findings = []model.Finding{{Code: "ReplicaDead", Server: "db3:3306", Priority: 4, Title: "db3:3306 is down",
		Message: "3 of 3 sidecars cannot reach db3:3306"}}
	return c
}

// outage has every element that the red banner can contain.
func outage() *state {
	s, c := allHealthy(), withDeadReplica()
	c.State, c.Servers[1].Reach = model.StateWriterDown, topology.Down
	c.Servers[0].IO, c.Servers[0].Acknowledges = topology.ThreadConnecting, false
	force := advice.Failover.On("db1:3306")
	c.Availability = model.Availability{Possible: model.WritesImpossible, Headline: "Clients of orders cannot write",
		Cluster: "orders", Affected: "All clients", Since: ago(time.Minute), Reservation: "one proxy cannot be read",
		Cause:    "Primary db2:3306 is dead. Remora will not fail over: db3:3306 may have acknowledged more transactions.",
		Actions:  advice.Describe("orders", "", advice.StartServer.On("db2:3306"), force),
		Warnings: []string{"db3:3306 of orders is dead."},
		Losses: []model.LossNotice{{Recovery: "orders-16", Certainty: model.CertaintyKnown,
			Message: "The failover orders-16 lost 3 transactions."}}}
	s.add(c, "Primary db2:3306 is dead", nil)
	return s
}

// restarting is a fleet in the middle of a rolling restart.
func restarting() *state {
	s, c := allHealthy(), withDeadReplica()
	c.State, c.Findings[0].IsPlanned, c.Availability.Work = model.StateMaintenance, true, "the rolling restart is running"
	c.Downtimes = []model.Downtime{{Server: "db3:3306", Operation: "orders-op1", Reason: "the rolling restart"}}
	op := model.Operation{ID: "orders-op1", Cluster: "orders", State: model.OperationRunning,
		Order: model.Order{Kind: model.RollingRestart}, Tasks: []model.Task{{Server: "db1:3306", Phase: model.PhaseDone},
			{Server: "db3:3306", Phase: model.PhaseCommand}, {Server: "db2:3306", Phase: model.PhaseWaiting}}}
	op.Progress.Activity = `running the command "patch" for db3:3306`
	c.Operations = model.Operations{op}
	s.add(c, "Maintenance", nil)
	return s
}

// acting is a fleet in which a failover is in progress.
func acting() *state {
	s := allHealthy()
	c := healthy("orders", "db")
	c.State, c.Mode, c.Epoch, c.Activity = model.StateFailingOver, topology.Fenced, 120, "promoting db3:3306"
	c.Servers[1].Reach, c.Readiness = topology.Down, model.Readiness{}
	open := pastFailover().Recovery
	open.Intent.ID, open.Intent.From, open.Intent.To = "orders-17", "db2:3306", "db3:3306"
	open.Intent.At = ago(500 * time.Millisecond)
	open.Intent.LastWritable = ago(900 * time.Millisecond)
	open.Outcome, open.Steps, open.Hooks = model.InProgress, open.Steps[:2], nil
	open.RoutedAt, open.EndedAt, open.WritesOpenedAt = time.Time{}, time.Time{}, time.Time{}
	for i := range open.Steps {
		open.Steps[i].Started = ago(time.Duration(400-100*i) * time.Millisecond)
	}
	c.Recovery = &open
	c.Plan = []model.Stage{{{Kind: model.Promote, Target: "db3:3306", Reason: "db3:3306 becomes the primary"}},
		{{Kind: model.CommitRoute, Target: "db3:3306", Reason: "proxies send writes to it"}},
		{{Kind: model.Repoint, Target: "db4:3306", Source: "db3:3306", Reason: "it follows the new primary"}}}
	c.Availability = model.Availability{
		Possible: model.WritesImpossible,
		Headline: "Clients of orders cannot write",
		Cluster:  "orders",
		Affected: "All clients",
		Since:    ago(900 * time.Millisecond),
		Cause:    "db2:3306 is down.",
		Activity: c.Activity,
		Recovery: "orders-17",
	}
	for i := range c.Proxies {
		c.Proxies[i].Epoch, c.Proxies[i].Mode = 120, topology.Fenced
	}
	s.add(c, "Failing over from db2:3306 to db3:3306", nil)
	return s
}

var hostileNames = []string{
	"<script>alert(1)</script>", strings.Repeat("long", 75), "\u202eright-to-left", "שלום עולם", "a/b?c#d%",
}

// hostile is a fleet with names that could break a page.
func hostile() *state {
	s := allHealthy()
	for _, name := range hostileNames {
		c := healthy(name, strings.Repeat("very-long-host-name-", 5))
		c.Paused = &model.Paused{By: name, Reason: name, At: ago(time.Hour)}
		c.Findings = []model.Finding{
			{Code: "ReplicaDead", Priority: 4, Title: name + " <img src=x onerror=alert(3)> is down",
				Message: name + " <img src=x onerror=alert(2)> is down", Actions: toFix(name)},
		}
		c.Proxies[0].Node, c.Proxies[0].Error, c.Proxies[0].Epoch = name, name, 1
		s.add(c, name, nil)
	}
	s.fleet.Nodes[1].Name = strings.Repeat("node", 60)
	s.fleet.Nodes[2].ProxyFault = "is not responding"
	return s
}

// withFinding is a fleet with one finding of the catalogue.
func withFinding(p diagnosis.Problem) *state {
	s := allHealthy()
	c := healthy("orders", "db")
	c.State = model.StateDegraded
	c.Findings = []model.Finding{
		{Code: p.Code, Server: "db3:3306", Priority: p.Priority, Title: phrase.Title(p.Title, "db3:3306"),
			Message: p.Subject().Meaning, Actions: toFix(p.Subject().Remedy),
			Evidence: []string{"node1: evidence"}, Recovery: p.Recovery},
	}
	if p.Priority == 1 {
		c.Availability = model.AvailabilityOf("orders", model.Writes{Possible: model.WritesImpossible,
			Affected: "All clients", Since: ago(time.Minute), Cause: p.Subject().Meaning, Actions: toFix(p.Subject().Remedy)}, "", nil)
	}
	s.add(c, p.Subject().Meaning, nil)
	return s
}

// large is a fleet with many clusters, as a Remora of a hosting company has.
func large(n int) *state {
	s := allHealthy()
	s.fleet.Clusters = nil
	s.fleet.Availability.Headline = fmt.Sprintf("Clients can write in all %d clusters", n)
	for i := range n {
		s.add(healthy(fmt.Sprintf("shop-%04d", i), fmt.Sprintf("s%04d-db", i)), "Healthy", nil)
	}
	return s
}

func toFix(text string) []advice.Action {
	return advice.Describe("", "", advice.Read.Now().Saying("%s", text))
}
