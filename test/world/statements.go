package world

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/judge"
)

// WithJudge returns the schedule with a judge of the statements. Some schedules get one more fault
// that only measurements show. Others become one long fault, whose cause Remora should name.
func (s Schedule) WithJudge() Schedule {
	if s.IsJudged {
		return s
	}
	s.IsJudged = true
	d := drawer{r: draws(s.Seed, 40), s: &s}
	f := Fault{At: d.between(6*time.Second, 8*time.Second), For: d.between(13*time.Second, 18*time.Second),
		Kind: pick(d.r, Overload, ChangeSchema, StallDisk, StallSilently, SlowLogin, ChangeAddress, LoseDNS)}
	shape := d.r.IntN(8)
	if shape == 0 {
		f.Kind = pick(d.r, Crash, Crash, Freeze, PowerLoss, TooManyConnections, KeepLock, TakeConnections, Kill, KillHost,
			KillProxy, FreezeProxy)
	}
	switch f.Kind {
	case LoseDNS, Kill, KillHost, KillProxy, FreezeProxy:
		f.Who = []string{pick(d.r, "leader", "n1", "n2")}
	default:
		f.Who = []string{"primary"}
	}
	switch shape {
	case 0, 1:
		s.Faults, s.Faulty = []Fault{f}, ""
	case 2: // a sidecar restarts in the middle of the fault
		restart := Fault{At: f.At + d.between(time.Second, 8*time.Second), For: d.between(time.Second/2, 2*time.Second),
			Kind: Kill, Who: pick(d.r, []string{"leader"}, nodeNames)}
		s.Faults, s.Faulty = []Fault{f, restart}, ""
	case 3:
		s.Faults, s.Faulty = append(slices.Clone(s.Faults), f), ""
	case 4, 5:
		s.Faults, s.Faulty = d.testOfReadiness(), ""
	}
	return s
}

// testOfReadiness kills the primary in a steady state, in which Remora may or may not be ready.
// The faults last until the operator repairs them.
func (d *drawer) testOfReadiness() []Fault {
	const long = 40 * time.Second
	kill := Fault{At: d.between(10*time.Second, 11*time.Second), For: long, Kind: Crash, Who: []string{"primary"}}
	before := pick(d.r,
		Fault{},
		Fault{Kind: Crash, Who: []string{"b"}},
		Fault{Kind: Crash, Who: d.replicas()},
		Fault{Kind: Hold, Who: []string{"b"}},
		Fault{Kind: Detach, Who: []string{"b"}},
		Fault{Kind: Kill, Who: []string{"n1"}},
		Fault{Kind: KillHost, Who: []string{"n2"}},
		Fault{Kind: KillProxy, Who: []string{"n1"}},
		Fault{Kind: Partition, Who: []string{"b"}, OtherSide: nodeNames},
		Fault{Kind: Partition, Who: []string{"b"}, OtherSide: []string{"a"}})
	if before.Kind == "" {
		return []Fault{kill}
	}
	before.At, before.For = faultsFrom, long
	return []Fault{before, kill}
}

// truth is what Remora can observe of a kind of fault, see [judge.Fault]. The words are cause
// kinds.
type truth struct{ causes, effects string }

const (
	// unrepaired can be true after each fault that a recovery or a repair may follow.
	unrepaired = "read_only acknowledgement not_receiving"
	// stoppedClock can be true for a sidecar that continues after a pause, and finds its time is up.
	stoppedClock = "timeout proxy_timeout sidecar_silent"
)

var truths = map[FaultKind]truth{
	Crash:              {"connection_refused", unrepaired},
	ShutDown:           {"connection_refused", unrepaired},
	Rename:             {"connection_refused", unrepaired},
	LoseDisk:           {"connection_refused other_server", unrepaired},
	ReuseAddress:       {"connection_refused other_server", unrepaired},
	PowerLoss:          {"timeout connection_refused", unrepaired},
	Freeze:             {"timeout", unrepaired},
	TooManyConnections: {"connection_limit", unrepaired},
	TakeConnections:    {"connection_limit", ""},
	TakeLock:           {"lock", ""},
	KeepLock:           {"lock", ""},
	Overload:           {"overload", ""},
	ChangeSchema:       {"lock schema_change", ""},
	StallDisk:          {"storage", unrepaired},
	StallSilently:      {"unknown", unrepaired},
	IgnoreAcks:         {"acknowledgement", unrepaired},
	LoseConnection:     {"not_receiving", unrepaired},
	SlowLogin:          {"timeout", unrepaired},
	ChangeAddress:      {"not_receiving", unrepaired},
	LoseDNS:            {"name_resolution", unrepaired},
	Partition:          {"timeout sidecar_silent not_receiving", unrepaired},
	Slow:               {"", "timeout sidecar_silent " + unrepaired},
	InvalidAnswers:     {"unknown", unrepaired},
	FailActs:           {"unknown", unrepaired},
	Lag:                {},
	SlowApplier:        {},
	WhileRelaxed:       {}, // it declares the fault that it chooses
	StopReplica:        {"stopped_by_person", unrepaired},
	Hold:               {"stopped_by_person", unrepaired},
	Detach:             {"stopped_by_person", unrepaired},
	CloseServer:        {"read_only", ""},
	OpenServer:         {},
	ExpectWrites:       {},
	ClearSemiSync:      {"", unrepaired},
	Errant:             {"", unrepaired},
	Switchover:         {"", unrepaired},
	Relocate:           {"", unrepaired},
	Cancel:             {"", unrepaired},

	SwitchSites:   {"", unrepaired},
	TakeOver:      {"", unrepaired},
	CutLink:       {"", unrepaired},
	RefuseReports: {},
	PurgeLogs:     {"", unrepaired},
	RestoreLedger: {"", "sidecar_silent proxy_stopped connection_refused " + unrepaired},
	LoseLedger:    {"", "sidecar_silent proxy_stopped connection_refused " + unrepaired},

	Kill:        {"sidecar_silent", ""},
	KillHost:    {"sidecar_silent proxy_stopped connection_refused", ""},
	FreezeNode:  {"sidecar_silent", stoppedClock},
	Suspend:     {"sidecar_silent", stoppedClock},
	HangDisk:    {"storage sidecar_silent", ""},
	UseInodes:   {"storage", ""},
	LockFiles:   {"", "storage"},
	KillProxy:   {"proxy_stopped connection_refused", ""},
	FreezeProxy: {"proxy_timeout proxy_stopped", ""},
	SetClock:    {},
	EditProxy:   {},
	Join:        {"", "sidecar_silent"},
	Remove:      {"", "sidecar_silent"},
	Drain:       {"", "sidecar_silent"},
	ReplaceDisk: {"", "sidecar_silent"},
	Leave:       {"", "sidecar_silent"},
	Reconfigure: {"", "sidecar_silent"},
}

// declare tells the judge that a fault begins. The channel gets a value when the operator repairs
// the fault before its end.
func (w *World) declare(f Fault) (repaired <-chan struct{}, end func()) {
	if !w.options.IsJudged {
		return nil, func() {}
	}
	known, isDeclared := truths[f.Kind]
	if !isDeclared {
		w.fail("the fault %q declares no causes: add it to truths", f.Kind)
	}
	x := judge.Fault{Name: string(f.Kind) + " " + strings.Join(f.Who, ","), Begin: time.Now(),
		Causes: judge.Kinds(known.causes), Effects: judge.Kinds(known.effects),
		KeepsPrimary: slices.Contains([]FaultKind{Overload, ChangeSchema, KeepLock, TakeLock, SlowLogin}, f.Kind)}
	for _, name := range slices.Concat(f.Who, f.OtherSide) {
		if s := w.serverNamed(name); s != nil {
			x.Subjects = append(x.Subjects, string(s.addr), string(secondAddress(s.host)))
			x.KillsPrimary = f.Kind == Crash && len(f.Who) == 1 && s == w.serverNamed("primary")
		} else if n := w.nodeNamed(name); n != nil {
			x.Subjects = append(x.Subjects, n.name)
		}
	}
	if f.Kind == LoseDNS || f.Kind == ChangeAddress { // they show at the other end of a connection
		x.Subjects = nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(w.truth.Faults)
	w.truth.Faults = append(w.truth.Faults, x)
	repair := make(chan struct{}, 1)
	w.repairs[n] = repair
	if w.other != nil { // it concerns the clients there too, but that site need not name it
		w.other.truth.Faults = append(w.other.truth.Faults,
			judge.Fault{Name: "the other site: " + x.Name, Begin: x.Begin, Effects: judge.Kinds(unrepaired)})
	}
	return repair, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, site := range w.sites() {
			site.truth.Faults[n].End = time.Now()
		}
	}
}

// status returns the status of the leader, or else that of any sidecar that runs.
func (w *World) status() (s api.ClusterStatus, ok bool) {
	candidates := []*process{w.leaderProcess()}
	w.mu.Lock()
	for _, n := range w.nodes {
		candidates = append(candidates, n.running)
	}
	w.mu.Unlock()
	for _, p := range candidates {
		if p != nil && p.sidecar != nil && w.net.up(p.host, p.host, APIPort) {
			s, err := p.sidecar.Cluster(Cluster)
			return s, err == nil
		}
	}
	return s, false
}

// readStatus gives the judge the status after the events of each moment, and twice a second.
func (w *World) readStatus() {
	var before string
	for sleep(w.ctx, 20*time.Millisecond) {
		if s, ok := w.status(); ok {
			w.mu.Lock()
			sample := judge.Sample{At: time.Now(), ClusterStatus: s}
			for _, n := range w.nodes {
				if !n.isInService || w.isDrained(n) || !w.isMember(n) {
					sample.Unused = append(sample.Unused, n.name)
				}
			}
			w.truth.Samples = append(w.truth.Samples, sample)
			if now := fmt.Sprint(s.State, " ", s.Writes.Possible, " ", s.Writes.Certainty, s.Next.Actions); now != before {
				before = now
				w.eventLocked("status: %s %s", now, s.Next.Cause)
			}
			w.mu.Unlock()
		}
		select {
		case <-w.news:
		case <-time.After(time.Second / 2):
		case <-w.ctx.Done():
		}
	}
}

// isDrained reports whether an operator has drained a node. The caller holds the mutex.
func (w *World) isDrained(n *node) bool {
	return slices.ContainsFunc(w.truth.Faults, func(f judge.Fault) bool {
		return strings.HasPrefix(f.Name, string(Drain)) && f.End.IsZero() && slices.Contains(f.Subjects, n.name)
	})
}

// isMember is false for an agent that the ledger does not have. The caller holds the mutex.
func (w *World) isMember(n *node) bool { return n.name != spareAgent || w.checks.hasAgent }

// judge compares all statements with the truth. Each class of false ones is a failure.
func (w *World) judge() judge.Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	run := &w.truth
	run.Start, run.End, run.Records = w.began, time.Now(), w.checks.now.Recoveries
	if w.other != nil {
		run.OtherRecords = w.other.checks.now.Recoveries
	}
	run.Delay, run.Retry = 6*time.Second, clientPatience+time.Second/2
	primary, held := w.server(w.active().checks.now.Route.Writer), map[int]bool{}
	if primary == nil {
		return judge.Report{}
	}
	for _, t := range primary.log {
		held[t.write] = true
	}
	for _, a := range w.history.attempts {
		run.Writes = append(run.Writes, judge.Write{Node: w.nodes[a.client].name, IsOfOtherSite: a.site != w,
			Sent: a.began, Done: a.ended,
			IsMissing: a.isLogged && !held[a.id], IsExcused: w.opened || w.wasUnsynced(a.id) || w.vouchersLost(a.id)})
	}
	report := run.Judge()
	report.Add(w.advice)
	for _, f := range report.Falsehoods {
		w.failLocked("statement about %s", f)
	}
	return report
}

// firstAdvice returns the first action that changes something, or tells the operator to wait.
func (w *World) firstAdvice() advice.Action {
	s, _ := w.status()
	for _, a := range s.Next.Actions {
		if a.Kind != advice.ReviewSaved {
			return a
		}
	}
	return advice.Action{}
}

// followFirstAdvice is an operator who needs some seconds to read the advice. Remora must not
// refuse a command that it advises both before and after that.
func (w *World) followFirstAdvice() {
	for {
		a := w.firstAdvice()
		if !sleep(w.ctx, 2*time.Second) {
			return
		}
		changesNothing := a.Kind == "" || a.Kind == advice.Wait || a.Kind == advice.Read || a.Kind == advice.ReviewLoss
		if changesNothing || w.firstAdvice().String() != a.String() {
			continue
		}
		if slices.Contains(workOnHosts, a.Kind) {
			w.repairAsAdvised(a)
			continue
		}
		err := w.follow(a)
		_, isRefused := errors.AsType[*api.RefusedError](err)
		isRefused = isRefused && sleep(w.ctx, 2*time.Second) && w.firstAdvice().String() == a.String()
		w.mu.Lock()
		switch {
		case isRefused:
			w.advice.Refute(judge.Advice, "refused "+string(a.Kind), "%s: %v", a.Command, err)
		case err != nil:
			w.eventLocked("the advice %s is not judged: %v", a, err)
			w.advice.Skip(judge.Advice)
		default:
			w.advice.Confirm(judge.Advice)
		}
		w.mu.Unlock()
	}
}

// workOnHosts are the actions that end a fault of a process or of the network.
var workOnHosts = []advice.Kind{advice.StartServer, advice.StartSidecar, advice.CheckSidecar, advice.StartProxy,
	advice.RestartProxy}

const (
	// patience is how long the operator lets Remora work after the newest fault. The judge needs
	// that time to compare the readiness with the failover.
	patience = 13 * time.Second
	// helpTime is how long the status may repeat an advice that the operator has followed.
	helpTime = 10 * time.Second
)

// repairAsAdvised ends the faults of the subjects of an action, unless they end by themselves
// first. The advice is true if it then disappears. It is false if it stays without a fault.
func (w *World) repairAsAdvised(a advice.Action) {
	var calmSince time.Time
	for w.firstAdvice().String() == a.String() {
		if w.repairFaultsOf(a) || calmSince.IsZero() {
			calmSince = time.Now()
		}
		if time.Since(calmSince) > helpTime {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.advice.Refute(judge.Advice, "useless "+string(a.Kind), "%s is still advised, but has had no fault for %v", a, helpTime)
			return
		}
		if !sleep(w.ctx, time.Second/2) {
			return
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.ContainsFunc(w.truth.Faults, func(f judge.Fault) bool { return concerns(&f, a) }) {
		w.advice.Confirm(judge.Advice)
	} else {
		w.advice.Skip(judge.Advice)
	}
}

// repairFaultsOf ends the faults that concern an action, once the operator's patience is over. It
// reports whether there are any.
func (w *World) repairFaultsOf(a advice.Action) (hasFaults bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isPatient := slices.ContainsFunc(w.truth.Faults, func(f judge.Fault) bool { return time.Since(f.Begin) < patience })
	for n := range w.truth.Faults {
		f := &w.truth.Faults[n]
		if !f.End.IsZero() || !concerns(f, a) {
			continue
		}
		hasFaults = true
		if repair := w.repairs[n]; repair != nil && !isPatient {
			w.eventLocked("an operator follows %s, and ends %q", a, f.Name)
			repair <- struct{}{}
			delete(w.repairs, n)
		}
	}
	return hasFaults
}

// concerns reports whether a fault shows on a subject of an action.
func concerns(f *judge.Fault, a advice.Action) bool {
	isSubject := func(subject string) bool {
		isNode := func(name string) bool { return name == subject || strings.HasPrefix(name, subject+".") }
		return slices.Contains(a.Servers, topology.Addr(subject)) || slices.ContainsFunc(a.Nodes, isNode)
	}
	return len(f.Subjects) == 0 || slices.ContainsFunc(f.Subjects, isSubject)
}

// follow executes an action. It returns errors.ErrUnsupported if the world has no such action.
func (w *World) follow(a advice.Action) error {
	send := commands[a.Kind]
	switch {
	case a.Kind == advice.Failover:
		return w.failOverAsAdvised(a)
	case a.Kind == advice.KillSession:
		return w.endLock(a.Server())
	case send == nil:
		return errors.ErrUnsupported
	}
	w.mu.Lock()
	w.opened = w.opened || (a.Cost == advice.CanLoseData && w.checks.mayWrite())
	w.mu.Unlock()
	return w.command(a.Command, func(ctx context.Context, p *process) error {
		return send(ctx, p, a, fmt.Sprint("advice-", time.Since(w.began)))
	})
}

// endLock is the KILL of a session that holds a lock.
func (w *World) endLock(a topology.Addr) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.server(a)
	if s.suffers(ChangeSchema) && s.lock == nil {
		return api.Refusef("the schema change makes progress, so waiting must come before a kill")
	}
	w.eventLocked("an operator ends the lock on %s", a)
	s.unlock()
	return nil
}

// commands send the request of an action to the leader.
var commands = map[advice.Kind]func(ctx context.Context, p *process, a advice.Action, id string) error{
	advice.TakeOverSite:     order(model.SiteTakeover),
	advice.RejoinSite:       order(model.SiteRejoin),
	advice.RebuildSite:      order(model.SiteRebuild),
	advice.ForceRebuildSite: order(model.SiteRebuild),
	advice.SetWritable:      setWritable,
	advice.ForceWritable:    setWritable,
	advice.Switchover: func(_ context.Context, p *process, a advice.Action, id string) error {
		return p.node.w.Switchover(id, a.Server())
	},
	advice.Resume: func(ctx context.Context, p *process, _ advice.Action, _ string) error {
		return p.sidecar.Resume(ctx, Cluster, api.ResumeRequest{By: "the world"})
	},
	advice.StartReplica: func(ctx context.Context, p *process, a advice.Action, id string) error {
		move := model.Move{Server: a.Server(), Action: model.MoveStart}
		_, err := p.sidecar.BeginOperation(ctx, Cluster, api.OperationRequest{ID: id, Wait: true,
			Order: model.Order{Kind: model.MoveReplicas, Moves: []model.Move{move}}})
		return err
	},
	advice.Rejoin:     rejoin,
	advice.Revert:     rejoin,
	advice.Clone:      rejoin,
	advice.ForceClone: rejoin,
}

func setWritable(ctx context.Context, p *process, a advice.Action, _ string) error {
	ctl, err := p.sidecar.Controller(Cluster)
	if err != nil {
		return err
	}
	_, err = ctl.SetWritable(ctx, api.WritableRequest{AllowDataLoss: a.Kind == advice.ForceWritable})
	return err
}

func rejoin(ctx context.Context, p *process, a advice.Action, _ string) error {
	r := model.RejoinRequest{Server: a.Server(), Discard: a.Kind == advice.Revert,
		Clone: a.Kind == advice.Clone || a.Kind == advice.ForceClone, AllowDataLoss: a.Kind == advice.ForceClone}
	p.node.w.mu.Lock()
	p.node.w.hasReverted = p.node.w.hasReverted || r.Discard || r.Clone
	p.node.w.mu.Unlock()
	_, err := p.sidecar.BeginOperation(ctx, Cluster, api.OperationRequest{ID: rand.Text(), Order: r.Order(), Wait: true})
	return err
}
