package standby_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/raft/ledger"
)

// world builds the states for the tables of this package: two sites with a real ledger, one MySQL
// server and one proxy each. Random schedules are in test/world.
type world struct {
	t     *testing.T
	now   time.Time
	sites [2]*site
	isCut bool
	trace []string
}

type site struct {
	*world
	name  string
	other *site
	state *ledger.State

	server  topology.State
	written int
	proxy   topology.Route

	// The memory of the leader.
	started  time.Time
	upstream model.Upstream
	findings []model.ActiveFinding
	// sent is a report on its way to the other site.
	sent *model.SiteReport
}

func (s *site) addr() topology.Addr { return topology.Addr(s.name + ":3306") }

func newWorld(t *testing.T) *world {
	w := &world{t: t, now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	w.sites = [2]*site{{world: w, name: "east"}, {world: w, name: "west"}}
	for n, s := range w.sites {
		s.other, s.state, s.started = w.sites[1-n], ledger.NewState(), w.now
		s.server = topology.State{Flavor: "mysql", Version: "8.4.2", GTIDStrict: true, GTIDMode: "ON", Boot: "1",
			ServerUUID: fmt.Sprintf("00000000-0000-0000-0000-00000000000%d", n+1), ServerID: uint32(n + 1), LogBin: true,
			LogReplicaUpdates: true, ReadOnly: n == 1, SuperReadOnly: n == 1}
	}
	for n, s := range w.sites {
		s.commit(ledger.Command{Found: &ledger.Found{Fleet: s.name,
			Nodes: []ledger.Node{{Name: "n", ID: "n", Role: ledger.Voter}},
			Clusters: map[string]policy.Cluster{"main": {Policy: policy.Default(), Upstream: policy.Upstream{
				Addresses: []topology.Addr{s.other.addr()}, Site: s.other.name,
				ForwardTo: []topology.Addr{topology.Addr(s.other.name + ":6033")},
				Role:      []policy.UpstreamRole{policy.RoleActive, policy.RoleStandby}[n]}}}}})
		s.commit(ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{s.addr()}}})
		s.commit(ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: s.addr(),
			Site: []model.Site{{}, {State: model.SiteStandby}}[n]}})
	}
	w.settle()
	w.sites[0].write()
	w.settle()
	return w
}

func (s *site) log(format string, args ...any) {
	s.trace = append(s.trace, s.now.Format("04:05.0 ")+s.name+": "+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	for _, line := range w.trace {
		w.t.Log(line)
	}
	w.t.Fatalf(format, args...)
}

func (s *site) commit(cmd ledger.Command) bool {
	cmd.ID, cmd.At = strconv.FormatUint(s.state.Index+1, 10), s.now
	s.state = s.state.Clone()
	return s.state.Apply(s.state.Index+1, cmd).Refused == ""
}

func (s *site) cluster() ledger.Cluster { return s.state.Clusters["main"] }

func (s *site) record() model.Site { return *cmp.Or(s.cluster().Site, &model.Site{}) }

func (s *site) assessed() *assess.Cluster {
	cl, spec, reading := s.cluster(), s.state.Spec("main"), s.server
	s.upstream.Upstream = spec.Upstream
	return assess.Of(&model.Input{
		Policy: spec.Policy.Excluding(spec.Upstream),
		Snapshot: topology.Snapshot{Cluster: "main", TakenAt: s.now, Observers: []string{"n"}, Route: cl.Desired(),
			Sidecars: []topology.Sidecar{{Node: "n", Leads: true, Started: s.started}},
			Servers:  []topology.Server{{Addr: s.addr(), Reach: topology.Up, ReadAt: s.now, State: &reading}},
			Proxies: []topology.Proxy{{Node: "n", Seen: s.now, Epoch: s.proxy.Epoch, Writer: s.proxy.Writer,
				Mode: s.proxy.Mode}}},
		Committed:    model.Committed{Site: cl.Site, Operations: cl.Operations, Records: cl.Records, Rescued: cl.Rescued},
		Installation: model.Installation{LeaseTime: policy.Duration(2 * time.Second), NeedsProxy: true},
		LeaderMemory: model.LeaderMemory{ActiveFindings: s.findings},
		Samples:      model.Samples{Upstream: s.upstream},
	})
}

// decide makes one decision of the leader.
func (s *site) decide() {
	c := s.assessed()
	step, refusal := standby.NextStep(c)
	if next := standby.Next(c); next != nil {
		s.commit(ledger.Command{SetSite: &ledger.SetSite{Cluster: "main", Site: *next}})
		s.log("%s in generation %d: %s", next.State, next.Generation, next.Message)
	} else if step != nil && refusal == nil {
		s.execute(*step)
	}
}

// examine does what the control loop and the operations of the leader do.
func (s *site) examine() {
	c := s.assessed()
	if c.PrimaryAddr == "" {
		s.commit(ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: s.addr()}})
		return
	}
	v, before := explain.Examine(c), s.findings
	s.findings = nil
	for _, x := range v.Findings {
		active := model.ActiveFinding{Code: x.Code, Server: x.Server, Since: s.now}
		for _, old := range before {
			if old.Code == x.Code {
				active = old
			}
		}
		s.findings = append(s.findings, active)
	}
	if standby.MayHaveMissedTakeover(c) {
		return
	}
	s.commit(ledger.Command{UpdateRecords: &ledger.UpdateRecords{Cluster: "main",
		Records: c.ChangedRecords()}})
	for _, step := range v.Repairs {
		s.execute(step)
	}
	for _, op := range slices.DeleteFunc(slices.Clone(c.Operations),
		func(op model.Operation) bool { return !op.IsOpen() }) {
		if a := operation.Next(c, op, s.now); a.Change != nil {
			s.commit(ledger.Command{UpdateOperation: &ledger.UpdateOperation{OperationChange: *a.Change}})
		}
	}
}

func (s *site) execute(step model.Step) {
	s.log("%s", step)
	st, plan := &s.server, standby.PlanFor(s.state.Spec("main").Upstream, s.cluster().Site)
	switch act := step.Kind; {
	case act == model.SetReadOnly:
		st.ReadOnly, st.SuperReadOnly, st.Upstream = true, true, nil
	case (act == model.Promote || act == model.SetWritable) && plan.StandbySource != "":
		st.Upstream = &topology.Source{Channel: topology.UpstreamChannel, Addr: plan.StandbySource, IO: topology.ThreadNo,
			SQL: topology.ThreadNo, GTID: true, NeverConnected: true}
	case act == model.Promote || act == model.SetWritable:
		st.ReadOnly, st.SuperReadOnly, st.Upstream = false, false, nil
	case act == model.FollowUpstream:
		st.Upstream = &topology.Source{Channel: topology.UpstreamChannel, Addr: step.Source, IO: topology.ThreadYes,
			SQL: topology.ThreadYes, GTID: true}
	case act == model.StopUpstream:
		st.Upstream = &topology.Source{Channel: topology.UpstreamChannel, Addr: st.Upstream.Addr, IO: topology.ThreadNo,
			SQL: topology.ThreadYes, GTID: true}
	case act == model.LeaveUpstream:
		st.Upstream = nil
	case act == model.SaveErrant:
		s.commit(ledger.Command{Rescue: &ledger.RecordSaved{Cluster: "main", Rescued: model.SavedFile{Server: step.Target,
			Set: step.Until, Node: "n", File: "f.binlog.sql", Transactions: 1, Changes: 1}}})
	case act == model.Revert:
		st.Executed = st.Executed.Subtract(step.Until)
	}
}

// write is a client that connects directly to the server.
func (s *site) write() {
	if !s.server.Writable() {
		return
	}
	s.written++
	id, _ := gtid.ParseMySQL(fmt.Sprint(s.server.ServerUUID, ":", s.written))
	s.server.Executed = s.server.Executed.Union(id)
}

func (s *site) replicate() {
	if x := s.server.Upstream; x != nil && x.IO == topology.ThreadYes && !s.isCut {
		s.server.Executed = s.server.Executed.Union(s.other.server.Executed)
	}
}

func (s *site) read() {
	if !s.isCut {
		s.upstream.Readings = []model.UpstreamReading{{Addr: s.other.addr(), At: s.now,
			ReadOnly: s.other.server.ReadOnly, Executed: s.other.server.Executed}}
		s.upstream.Behind = new(policy.Duration(0))
	}
}

func (s *site) send() {
	if c := s.assessed(); c.Site.State != "" && c.PrimaryAddr != "" {
		s.sent = new(standby.Report(c))
	}
}

func (s *site) receive() {
	if s.other.sent != nil && !s.isCut {
		s.upstream.Report, s.upstream.HeardAt, s.other.sent = s.other.sent, s.now, nil
	}
}

func (s *site) applyRoute() {
	if route := s.cluster().Desired(); route.Epoch > 0 {
		s.proxy = route
	}
}

// actions are what a site does on its own.
func (s *site) actions() []func() {
	return []func(){s.applyRoute, s.read, s.send, s.receive, s.replicate, s.decide, s.examine}
}

// order begins an operation, and returns its refusal.
func (s *site) order(kind model.OperationKind) *model.Refusal {
	op, next, no := operation.PlanSite(s.assessed(), model.Order{Kind: kind}, false, s.now)
	if no == nil {
		op.Request = fmt.Sprint("r", s.state.Index)
		s.commit(ledger.Command{BeginOperation: &ledger.BeginOperation{Operation: op, Site: &next}})
		s.log("%s", &op)
	}
	return no
}

func (s *site) changeLeader() { s.upstream, s.findings = model.Upstream{}, nil }

// restart restarts all sidecars and the server.
func (s *site) restart() {
	s.log("restart")
	s.changeLeader()
	s.now = s.now.Add(time.Millisecond)
	s.started, s.server.ReadOnly, s.server.SuperReadOnly = s.now, true, true
	s.server.Boot += "1"
}

func (s *site) restore(backup *ledger.State) {
	s.log("restore")
	s.changeLeader()
	index := s.state.Base + s.state.Index
	s.state, s.other.sent = backup.Recovered(ledger.Recovery{Fleet: fmt.Sprint("f", index), Node: ledger.Node{Name: "n",
		ID: "n"},
		At: s.now}), nil
	s.state.Paused, s.state.Base = nil, s.state.Base+index
	s.proxy = topology.Route{}
}

// settle lets both sites act for ten seconds.
func (w *world) settle() {
	for range 50 {
		w.now = w.now.Add(200 * time.Millisecond)
		for _, s := range w.sites {
			for _, act := range s.actions() {
				act()
			}
		}
	}
}

func (s *site) forwards() bool { return len(s.proxy.Forward) > 0 && !s.proxy.HoldsForward }

// active returns the site that accepts writes, after it has checked that the other one follows it.
func (w *world) active() *site {
	w.t.Helper()
	for _, s := range w.sites {
		if x := s.other.server.Upstream; s.server.Writable() && s.proxy.Mode == topology.Open && !s.proxy.IsStandby &&
			x != nil && x.IO == topology.ThreadYes && s.other.forwards() && s.other.server.Executed.Equal(s.server.Executed) {
			return s
		}
	}
	w.fail("no site is active with a standby: %+v and %+v", w.sites[0].record(), w.sites[1].record())
	return nil
}
