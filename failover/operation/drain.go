package operation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// clientsValidFor is how long a list of the clients of a server proves that none of them works.
	clientsValidFor = 3 * time.Second
	// clientsEvery is how often a drain looks whether the work has ended.
	clientsEvery = time.Second
	// stillUsed begins the warning about those whom a stop of a drained server affects.
	stillUsed = "New work can still reach "
	endWork   = "end these sessions, or repeat the command with --end-reads-after"
)

func (t *decider) drain() Action {
	switch no := t.refuseStop(); {
	case no != nil:
		return t.blocked(no)
	case t.server == t.Primary:
		return t.switchOver()
	}
	a := t.enter(model.PhaseDraining)
	if d := t.Downtime(t.server.Addr); d == nil || !d.IsDrain() {
		a.Change.Drain = &model.Downtime{Server: t.server.Addr, By: t.op.By, Operation: t.op.ID,
			Reason: t.drainReason(), WasStopped: t.server.Record.Held.Any()}
	}
	return a
}

// drainReason says why a server is drained. A drain is not its own reason.
func (t *decider) drainReason() string {
	if t.op.Kind == model.DrainServer {
		return t.op.Reason
	}
	return cmp.Or(t.op.Reason, t.op.String())
}

// refuseStop returns the reason why the server must not be stopped now.
func (t *decider) refuseStop() *model.Refusal {
	if t.op.Kind == model.RollingRestart {
		if no := refuseUnhealthy(t.Cluster, &t.op, t.server); no != nil {
			return no
		}
	}
	return refuseDrain(t.Cluster, t.server)
}

func (t *decider) draining() Action {
	a := t.server.Addr
	if t.server == t.Primary || t.Downtime(a) == nil {
		return t.withdraw()
	}
	if no := t.refuseStop(); no != nil {
		return t.blocked(no)
	}
	nodes, hasNewReads := routing.NodesStillReading(&t.Snapshot, a)
	if len(nodes) > 0 && (hasNewReads || !t.mayEndWork()) {
		return t.await(endWork, fmt.Sprintf("the reads on %s to end (ProxySQL on %s)", a, phrase.List(nodes)))
	}
	switch {
	case t.NeededAcknowledgers() > 0 && t.setGoalIfUnset():
		return t.commit()
	case t.SpareAcknowledgers(t.server) < awaitedAcknowledgers(t.Cluster):
		return t.await("see `remora status`", fmt.Sprintf("the primary to commit without %s", a))
	case !haveOthersReceivedGoal(t.Cluster, t.server, t.task.Goal):
		return t.await("find out why they are slow", fmt.Sprintf("other replicas to receive the commits that %s has acknowledged", a))
	}
	if wait := t.awaitWork(); wait != nil {
		return *wait
	}
	t.noteOtherUsers()
	if t.op.Kind == model.DrainServer {
		return t.finishDrain()
	}
	if groups := t.otherHostgroups(); len(groups) > 0 && !t.mayEndWork() {
		return t.await("set the server OFFLINE_SOFT there, or repeat the command with --end-reads-after",
			fmt.Sprintf("%s to leave %s", a, strings.Join(groups, " and ")))
	}
	t.task.BootID = cmp.Or(t.server.BootID(), t.server.Record.BootID)
	action := t.enter(model.PhaseCommand)
	action.Activity, action.Restart = fmt.Sprintf("running the command %q for %s", t.op.Command, a), a
	return action
}

// finishDrain takes over the drain of another operation, which would otherwise end it when it is
// resumed.
func (t *decider) finishDrain() Action {
	a := t.enter(model.PhaseDone)
	if d := *t.Downtime(t.server.Addr); d.IsDrain() && !isDrainOf(&t.op, &d) {
		d.Operation, d.By, d.Reason = t.op.ID, t.op.By, t.drainReason()
		a.Change.Drain = &d
	}
	return a
}

// mayEndWork reports whether the operator's limit for running work has passed.
func (t *decider) mayEndWork() bool {
	return t.op.EndReadsAfter > 0 && t.now.Sub(t.task.Since) >= t.op.EndReadsAfter.D()
}

// recentPreflight returns the last preflight of the server, with its age. It is nil if that is too
// old to show the clients.
func (t *decider) recentPreflight() (*model.Preflight, time.Duration) {
	test := t.LastTest(t.server.Addr)
	if test == nil {
		return nil, 0
	}
	age := t.Snapshot.TakenAt.Sub(test.Preflight.At)
	if age > min(t.now.Sub(t.task.Since), clientsValidFor) {
		return nil, 0
	}
	return &test.Preflight, age
}

// awaitWork waits for the work that did not come through the reader hostgroup, such as a backup. It
// returns nil if there is none, or if the server cannot be asked.
func (t *decider) awaitWork() *Action {
	found, age := t.recentPreflight()
	what := fmt.Sprintf("the list of the sessions on %s", t.server.Addr)
	last := t.LastTest(t.server.Addr)
	cannotBeTested := (last == nil || last.Cause.Kind != "") && t.now.Sub(t.task.Since) > clientsValidFor
	switch {
	case !t.server.Fresh(), found == nil && (cannotBeTested || t.mayEndWork()):
		return nil
	case found != nil:
		working := xslices.Filter(found.Clients, func(c model.ServerClient) bool { return c.IsWorking })
		if len(working) == 0 || t.mayEndWork() {
			return nil
		}
		what = fmt.Sprintf("the end of work on %s: %s", t.server.Addr, describeClients(working))
	}
	a := t.await(endWork, what)
	if a.Change == nil && (found == nil || age >= clientsEvery) {
		a.Preflight = t.server.Addr
	}
	return &a
}

// otherHostgroups describes the hostgroups that use the server, and that Remora does not manage.
func (t *decider) otherHostgroups() (ways []string) {
	nodes := map[int][]string{}
	for _, p := range t.Snapshot.Proxies {
		for _, group := range p.SharedServers[t.server.Addr] {
			nodes[group] = append(nodes[group], p.Node)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(nodes)) {
		ways = append(ways, "hostgroup "+strconv.Itoa(group)+" of ProxySQL on "+phrase.Clip(phrase.List(nodes[group]), 100))
	}
	return ways
}

// noteOtherUsers names the ways to the server that Remora does not close.
func (t *decider) noteOtherUsers() {
	ways := t.otherHostgroups()
	switch found, _ := t.recentPreflight(); {
	case t.server.IsShownDown():
	case found == nil || !found.HasReadClients:
		ways = append(ways, "its sessions, which Remora could not read")
	case len(found.Clients) > 0:
		ways = append(ways, describeClients(found.Clients))
	}
	start := stillUsed + string(t.server.Addr) + " through "
	t.op.Warnings = xslices.Filter(t.op.Warnings, func(w string) bool { return !strings.HasPrefix(w, start) })
	if len(ways) > 0 {
		t.op.Warnings = append(t.op.Warnings, start+strings.Join(ways, "; ")+".")
	}
}

func describeClients(list []model.ServerClient) string {
	const named = 5
	return xslices.Join(list[:min(len(list), named)], ", ", func(c model.ServerClient) string { return c.Description }) +
		phrase.When(len(list) > named, ", and %d more", len(list)-named)
}

// adviseStop says whether the server of a successful drain can be stopped.
func adviseStop(op *model.Operation) string {
	undrain := fmt.Sprintf("Afterwards, run `remora server undrain %s %s`", op.Cluster, op.Server.ShellWord())
	if ways, isUsed := xslices.Find(op.Warnings, func(w string) bool { return strings.HasPrefix(w, stillUsed) }); isUsed {
		return ways + " These clients get errors if you stop the server, so move them first. " + undrain
	}
	return "you can stop the server, unless a client connects to it directly; Remora saw none at work. " + undrain
}
