package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Writes says whether clients can write to a cluster, and what to do if they cannot.
type Writes struct {
	Possible Possible  `json:"possible"`
	Affected string    `json:"affected,omitempty"`    // which clients cannot write
	Since    time.Time `json:"since,omitzero"`        // zero: not known
	Cause    string    `json:"cause,omitempty"`       // why they cannot write, or why this is unknown
	Remedy   string    `json:"instruction,omitempty"` // what an operator has to do; empty: nothing
	Command  string    `json:"command,omitempty"`     // a shell command for Remedy; empty: there is none
}

// Possible is the answer to whether clients can write.
type Possible string

// The values of Possible. If something is unknown, the value is never WritesPossible.
const (
	WritesPossible   Possible = "yes"
	WritesPartly     Possible = "partly" // through some proxies only
	WritesImpossible Possible = "no"
	WritesUnknown    Possible = "unknown"
)

// Possibilities are all values of Possible.
var Possibilities = []Possible{WritesPossible, WritesPartly, WritesImpossible, WritesUnknown}

// String returns the answer with its cause and the action.
func (w Writes) String() string {
	words := map[Possible]string{
		WritesPossible: "clients can write", WritesPartly: "some clients cannot write",
		WritesImpossible: "nobody can write", WritesUnknown: "it is not known whether clients can write",
	}[w.Possible]
	if w.Cause != "" {
		words += ". " + w.Cause
	}
	if w.Remedy != "" {
		words += " Remora waits for you: " + w.Remedy
	}
	return strings.TrimSuffix(words, ".")
}

// clientWrites says whether clients can write.
func clientWrites(f *facts) Writes {
	w := explainWrites(f)
	switch {
	case w.Possible == WritesPossible:
		return w
	case w.Affected != "":
	case w.Possible == WritesUnknown:
		w.Affected = "Perhaps all clients"
	default:
		w.Affected = "All clients"
	}
	w.Since = stoppedSince(f, w.Possible)
	return w
}

// impossible is the answer if no client can write.
func impossible(cause string, r instruction) Writes {
	return withRemedy(Writes{Possible: WritesImpossible, Cause: cause}, r)
}

// explainWrites returns the answer without its time.
func explainWrites(f *facts) Writes {
	in := f.Case.Intent
	switch {
	case f.PrimaryAddr == "":
		r := noRoute(f)
		return impossible(phrase.Sentence(r.Message), instruction{text: phrase.Sentence(r.Remedy)})
	case in != nil && !in.Regroups() && !f.routed():
		return impossible(fmt.Sprintf("The %s from %s to %s is in progress.", in.Kind, in.From, in.To),
			cmp.Or(hungProxyAction(f), correctLogIn(f, in.To), waitingAction(f)))
	case needsFailover(f):
		return writesBeforeFailover(f)
	case !f.Primary.Fresh():
		return writesUnread(f)
	case !f.Primary.State.Writable():
		why := whyNotOpen(f)
		if why == "" {
			return impossible(
				fmt.Sprintf("Primary %s is read-only (%s). Remora makes it writable.", f.PrimaryAddr, readOnlyWords(f.Primary.State)),
				instruction{})
		}
		return impossible(fmt.Sprintf("Primary %s is read-only (%s). Remora does not make it writable: %s.",
			f.PrimaryAddr,
			readOnlyWords(f.Primary.State), why), manualOpening(f))
	}
	return writesToWritable(f)
}

// writesToWritable is the answer for a primary that is not read-only. Commits that wait also take
// all connections, so they come first.
func writesToWritable(f *facts) Writes {
	isFull := f.Primary.State.HasTooManyConnections()
	if why := refusesWrites(f, f.Primary); why != "" && !isFull {
		return impossible(fmt.Sprintf("Primary %s is not read-only, and applications cannot write: %s.",
			f.PrimaryAddr, strings.TrimSuffix(why, ".")),
			instruct("Remove the cause on %s. Remora changes nothing there, and a failover would not help.", f.PrimaryAddr))
	}
	w := writesThatWait(f)
	if s := stallOf(f); s != nil && w.Possible == WritesPossible {
		w = writesThatStall(f, s)
	}
	if st := f.Primary.State; w.Possible != WritesPossible {
		if st.BinlogFilters != "" && st.SemiSync.Waiting == 1 { // that may be the heartbeat
			w.Possible, w.Affected = WritesUnknown, "Clients whose writes go to the binary log"
			w.Cause += " Writes that the primary's binary log filter excludes do not wait."
		}
		return w
	}
	if isFull {
		return Writes{Possible: WritesPartly, Affected: "Clients that open a new connection",
			Cause:  fmt.Sprintf("All connections of primary %s are taken: new ones are refused.", f.PrimaryAddr),
			Remedy: "Find the client that takes them, or raise max_connections."}
	}
	return writesThroughProxies(f)
}

// waitingAction is the action if the open failover has waited for others for some time.
func waitingAction(f *facts) instruction {
	const usual = 5 * time.Second
	stages := remainingStages(f)
	if f.Snapshot.TakenAt.Sub(f.recoveryStart()) < usual || len(stages) == 0 || !stages[0][0].OnlyWaits {
		return instruction{}
	}
	return instruction{phrase.Sentence(stages[0][0].Reason), stages[0][0].Command}
}

// forcedFailoverAdvice returns the command for a forced failover and its cost, after a condition.
// It is empty if no instance can be promoted.
func forcedFailoverAdvice(f *facts, condition string) instruction {
	ch := choose(f, criteria{kind: KindFailover, forced: true})
	if ch.best == nil || f.Case.Observed || managedBy(f.Primary) != "" {
		return instruction{}
	}
	// To lose the last transactions is better than to lose whole tables.
	to := ch.best
	if n := slices.IndexFunc(ch.all, func(x *candidate) bool {
		return ch.eligible(x) && !x.refused("filters") && !x.refused("binlog_filters") && !x.refused("incomplete")
	}); n >= 0 {
		to = ch.all[n]
	}
	cost := "It can lose the last transactions"
	if len(to.refusals) > 0 {
		CompleteRefusals(f.Snapshot.Cluster, to.refusals)
		cost += ". " + to.refusals[0].Title
	}
	return instructCommand(fmt.Sprintf("remora failover %s --to %s", f.Snapshot.Cluster, to.addr()), "%s, run COMMAND. %s.",
		condition, cost)
}

// correctLogIn is the action if the next primary refuses the leader's login, and no other sidecar
// could take over.
func correctLogIn(f *facts, to topology.Addr) instruction {
	if t := f.tested(to); t == nil || t.Login == "" || leaderIsWrong(f, ofServers) {
		return instruction{}
	}
	return instruct(
		"Correct Remora's account on %s, or mysql.user and mysql.password on the sidecars: the server refuses the login.",
		to)
}

// writesBeforeFailover is the answer for a primary that has to be replaced. It says whether an
// automatic failover will start.
func writesBeforeFailover(f *facts) Writes {
	w := Writes{Possible: WritesImpossible, Cause: fmt.Sprintf("Primary %s is dead.", f.PrimaryAddr)}
	if lost := primaryLostTransactions(f); len(lost) > 0 {
		w.Cause = phrase.Sentence(lost[0].sentence)
	} else if cannotCommit(f) {
		w.Cause = phrase.Sentence(describeStall(f, stallOf(f)))
	}
	held := heldBack(f)
	if len(held) == 0 {
		w.Cause += " Remora fails over."
		return w
	}
	first := mainReason(held)
	w.Cause += " Remora does not fail over: " + first.Message + "."
	r, condition := instruction{phrase.Sentence(first.Remedy), first.Command}, "If that is not possible"
	switch isAboutCandidate := checkOf(first.Rule) != "" && first.Rule != "durability"; {
	case first.Rule != "known_loss" && slices.ContainsFunc(failoverGuards(f), func(g Refusal) bool { return g.Rule == first.Rule && g.Subject == first.Subject }):
		return withRemedy(w, r)
	case isAboutCandidate && f.dead(f.PrimaryAddr): // the repair of a replica needs the primary
		r = instruct("Start primary %s.", f.PrimaryAddr)
	case isAboutCandidate && forcedFailoverAdvice(f, "") != (instruction{}):
		r, condition = instruction{}, "To fail over anyway"
	}
	return withRemedy(w, r.then(forcedFailoverAdvice(f, condition)))
}

// mainReason returns the most useful of several refusals.
func mainReason(held []Refusal) Refusal {
	if held[0].Rule == "no_candidate" && len(held) > 1 {
		return held[1] // why the first instance is not fit
	}
	return held[0]
}

// hasOnlyErrantAhead says that some replicas have more than the primary, but only what was written
// on themselves, and that no other instance may accept writes.
func hasOnlyErrantAhead(f *facts) (found bool) {
	for _, i := range otherInstances(f) {
		if i.State == nil || i.State.Writable() && i.Fresh() {
			return false
		}
		extra := extraBeyond(f.Primary.State, i.State)
		if !extra.Empty() && (!f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) || !dropOrigin(extra, i.State).Empty()) {
			return false
		}
		found = found || !extra.Empty()
	}
	return found
}

// stuckPrimaryAction is the action for a primary that is alive and cannot be read.
func stuckPrimaryAction(f *facts) string {
	i := slices.IndexFunc(f.Primary.Views, func(v topology.View) bool { return v.Reach == topology.Denied })
	switch {
	case i < 0:
		return fmt.Sprintf("Check the load and the error log of %s.", f.PrimaryAddr)
	case strings.Contains(f.Primary.Views[i].Error, "Error 1129"):
		return fmt.Sprintf("Empty the host cache of %s with mysqladmin flush-hosts, and raise max_connect_errors.",
			f.PrimaryAddr)
	}
	return fmt.Sprintf("Correct Remora's account on %s, or mysql.user, mysql.password and mysql.tls on the sidecars.",
		f.PrimaryAddr)
}

// writesUnread is the answer for a primary that cannot be read but is not dead.
func writesUnread(f *facts) Writes {
	w := Writes{Possible: WritesUnknown, Cause: fmt.Sprintf("No sidecar has a new reading of primary %s.", f.PrimaryAddr)}
	switch {
	case isStuck(f) && outOfConnections(f):
		w.Cause = fmt.Sprintf("All connections of primary %s are taken%s.", f.PrimaryAddr, firstProbeError(f))
		w.Remedy = "Find the client that takes them, or raise max_connections."
	case isStuck(f):
		w.Cause = fmt.Sprintf("Primary %s answers, but Remora cannot use it%s.", f.PrimaryAddr, firstProbeError(f))
		w.Remedy = stuckPrimaryAction(f)
	case f.Primary != nil && f.Primary.Reach == topology.Down:
		w.Cause = fmt.Sprintf("The sidecars cannot reach primary %s, but %s from it.", f.PrimaryAddr,
			receiversWords(f.receivers(f.PrimaryAddr)))
		w.Remedy = fmt.Sprintf("Check the network between the sidecars and %s.", f.PrimaryAddr)
		if slices.ContainsFunc(f.Snapshot.Proxies, func(p topology.Proxy) bool { return failureAt(p, f.PrimaryAddr, true) != nil }) {
			w.Possible = writesThroughProxies(f).Possible
			w = withRemedy(w, instruction{text: w.Remedy}.then(forcedFailoverAdvice(f, "If that takes too long")))
		}
	case f.Primary != nil && f.Primary.Reach == topology.Partial:
		w.Cause = fmt.Sprintf("%s cannot reach primary %s, and the other sidecars have no new reading.",
			phrase.List(observersOfFailure(f, f.Primary)), f.PrimaryAddr)
	}
	return w
}

// manualOpening returns what an operator has to do about a primary that Remora leaves read-only.
func manualOpening(f *facts) instruction {
	rules := f.Policy.Repair.ReadOnlyPrimary
	opens := fmt.Sprintf("Remora then makes %s writable.", f.PrimaryAddr)
	paused := refuseInactive(f) != nil
	if paused {
		opens = fmt.Sprintf("Remora makes %s writable when the pause has ended.", f.PrimaryAddr)
	}
	switch st := f.Primary.State; {
	case f.Case.Observed:
		return instruct("Let the tool that controls the cluster make %s writable.", f.PrimaryAddr)
	case paused && whyLeftReadOnly(f) == "":
		return instructCommand(f.Case.Paused.Resume(f.Snapshot.Cluster), "SET GLOBAL read_only=0 on %s, or run COMMAND.", f.PrimaryAddr)
	case rules == policy.ReadOnlyLeave, rules == policy.ReadOnlyRestarted && setReadOnlyManually(f) != "":
		return makeWritable(f, "If nobody set it read-only on purpose,")
	case f.downtime(f.PrimaryAddr) != nil:
		return instructCommand(fmt.Sprintf("remora downtime end %s %s", f.Snapshot.Cluster, f.PrimaryAddr), "End the downtime: COMMAND.")
	case f.Snapshot.Route.Mode == topology.Open && st.IsReplica() && f.CoPrimary == nil && !st.MultiSource():
		return instruct("If it must not replicate from %s any more, run STOP REPLICA and RESET REPLICA ALL on %s. %s",
			f.Snapshot.SourceOf(f.PrimaryAddr), f.PrimaryAddr, opens)
	}
	if action := openingDespiteOthers(f); action.text != "" && !paused {
		return action
	}
	return removeObstacle(f, opens)
}

// removeObstacle is the action if another instance keeps the primary read-only. It is empty if
// Remora removes the obstacle itself.
func removeObstacle(f *facts, opens string) instruction {
	for _, i := range otherInstances(f) {
		switch {
		case i.Reach == topology.Down && i.State != nil && hasMore(f, i) != "":
			return makeWritable(f, fmt.Sprintf("Start %s. If its transactions may be lost,", i.Addr))
		case i.Reach == topology.Down:
		case !i.Fresh():
			return instruct("Make %s readable for the sidecars, or stop it. %s", i.Addr, opens)
		case i.State.Writable() && i.State.IsReplica() && !f.Policy.Repair.WritableReplica:
			return instruct("SET GLOBAL read_only=1 on %s. %s", i.Addr, opens).withSQL(f, "SET GLOBAL read_only=1", i.Addr)
		case i.State.Writable():
			return instruction{}
		}
	}
	if f.Snapshot.Route.Mode != topology.Open {
		return instruction{}
	}
	return cmp.Or(forcedFailoverAdvice(f, "To continue with the data of another server"),
		makeWritable(f, "If the primary has all transactions that you need,"))
}

// makeWritable tells the operator to make the primary writable, after the start of a sentence.
func makeWritable(f *facts, condition string) instruction {
	const statement = "SET GLOBAL read_only=0"
	return instruct("%s %s on %s.", condition, statement, f.PrimaryAddr).withSQL(f, statement, f.PrimaryAddr)
}

// openingDespiteOthers is the action if only an operator can know that the other instances do not
// matter; otherwise it is empty.
func openingDespiteOthers(f *facts) instruction {
	for _, i := range otherInstances(f) {
		if i.State == nil && i.Reach == topology.Down {
			return makeWritable(f, fmt.Sprintf("Make sure that %s is stopped or read-only. Then", i.Addr))
		}
	}
	if f.Primary.State.Lost.Empty() && hasOnlyErrantAhead(f) {
		return makeWritable(f, "If the primary does not need these transactions,")
	}
	return instruction{}
}

// writesThatWait is the answer if commits are blocked because acknowledgements are missing.
func writesThatWait(f *facts) Writes {
	s := f.Primary.State.SemiSync
	endless := s.SourceEnabled && s.SourceActive && s.Clients < s.WaitCount && s.Timeout.Endless() &&
		s.WaitsWithoutReplicas
	if !endless && blockedCommits(f) == "" {
		if words := stalledCommits(f); words != "" {
			const releaseTime = 10 * time.Second
			do := stalledReplicasAction(f)
			if len(unacknowledged(f)) > 0 && s.Stalled.D() < releaseTime {
				do = resumeToRepair(f) // otherwise Remora ends the wait
			}
			return impossible(phrase.Sentence(words), do)
		}
		return Writes{Possible: WritesPossible}
	}
	causes, actions := whyNoAcknowledgement(f)
	wait := "Commits wait for an acknowledgement; nothing is lost."
	if f.Policy.Durability == policy.SemiSync && f.Policy.SemiSync.Manage && f.Policy.SemiSync.Blocked == policy.BlockedDegrade {
		wait = phrase.Sentence("commits wait for an acknowledgement; " + blockedResolution(f))
		if refuseInactive(f) == nil {
			actions = instruction{}
		}
	}
	return impossible(strings.Join(append(causes, wait), " "), cmp.Or(actions, resumeToRepair(f)))
}

// resumeToRepair is the action if Remora would end a problem itself, but the cluster is paused or
// observed. It is empty otherwise.
func resumeToRepair(f *facts) instruction {
	switch {
	case f.Case.Observed:
		return instruct("Use the tool that controls the cluster to correct this.")
	case refuseInactive(f) != nil:
		return instructCommand(f.Case.Paused.Resume(f.Snapshot.Cluster), "Run COMMAND. Remora then corrects this.")
	}
	return instruction{}
}

// whyNoAcknowledgement returns the reasons why replicas do not acknowledge, and what an operator
// has to do.
func whyNoAcknowledgement(f *facts) (causes []string, actions instruction) {
	var stopped, broken, away, other []topology.Addr
	for _, i := range otherInstances(f) {
		switch src, stops := stoppedChannel(i); {
		case !i.Fresh():
			away = append(away, i.Addr)
		case src != nil && len(stops) == 0:
			stopped = append(stopped, i.Addr)
		case src != nil:
			broken = append(broken, i.Addr)
		case !f.receives(i, f.PrimaryAddr):
			other = append(other, i.Addr)
		}
	}
	add := func(list []topology.Addr, cause, action string) {
		if len(list) > 0 {
			causes, actions = append(causes, fmt.Sprintf(cause, topology.JoinAddrs(list))),
				actions.then(instruct(action, topology.JoinAddrs(list)))
		}
	}
	start := "START REPLICA"
	if f.Primary.State.Flavor == "mariadb" {
		start = "START SLAVE"
	}
	remora := "."
	if f.Policy.Repair.Stopped != policy.StoppedStart {
		remora = fmt.Sprintf(". Remora does not (repair.stopped: %s).", f.Policy.Repair.Stopped)
	}
	add(stopped, "Replication was stopped by hand on %s.", start+" on %s"+remora)
	actions = actions.withSQL(f, start, stopped...)
	add(broken, "An error stopped replication on %s.", "Repair %s: the finding ReplicationBroken has the error.")
	add(away, "%s cannot be read.", "Start %s.")
	add(other, "The primary sends nothing to %s.", "Connect %s to the primary: the findings say what is wrong.")
	if len(stopped)+len(away) == 0 {
		actions = actions.then(restoreReplicaAction(f))
	}
	return causes, actions
}

// stalledReplicasAction is the action if replicas are connected and do not acknowledge.
func stalledReplicasAction(f *facts) instruction {
	return cmp.Or(restoreReplicaAction(f), instruct("Check the disks and the relay logs of the replicas."))
}

// restoreReplicaAction says how to get back one replica that cannot replicate as it is; empty if
// there is none, or if no command would work.
func restoreReplicaAction(f *facts) instruction {
	for _, i := range otherInstances(f) {
		if !i.Fresh() {
			continue
		}
		if hasSameServerID(i.State, f.Primary.State) {
			return newServerIDAction(f, i)
		}
		if src, stops := stoppedChannel(i); describeMissingData(f, i.Addr) == "" &&
			(src == nil || len(stops) == 0 || !needsRepairByHand(f, i, stops)) {
			continue
		}
		if cloneWouldWait(f, i) {
			return instruct("%s needs a clone, which is not possible while commits wait. To accept writes that no replica "+
				"has,", i.Addr).then(releaseForClone(f))
		}
		clone := fmt.Sprintf("remora rejoin %s %s --clone", f.Snapshot.Cluster, i.Addr)
		if _, no := PlanRejoin(f.Case, RejoinRequest{Instance: i.Addr, Clone: true}); no == nil {
			return instructCommand(clone, "To replace all data of %s, run COMMAND.", i.Addr)
		}
		if _, no := PlanRejoin(f.Case, RejoinRequest{Instance: i.Addr, Clone: true, AllowDataLoss: true}); no == nil {
			return instructCommand(clone+" --allow-data-loss",
				"%s may have rows that the primary lacks, so make a backup of it. Then run COMMAND.", i.Addr)
		}
	}
	return instruction{}
}

// newServerIDAction gives a replica a server_id of its own.
func newServerIDAction(f *facts, i *topology.Instance) instruction {
	id := uint32(1_000_000) // far from the numbers that people choose
	for _, o := range f.members() {
		if o.State != nil && o.State.ServerID >= id && o.State.ServerID < 2_000_000 {
			id = o.State.ServerID + 1
		}
	}
	start := map[bool]string{true: "START SLAVE", false: "START REPLICA"}[i.State.Flavor == "mariadb"]
	statement := fmt.Sprintf("SET GLOBAL server_id=%d; %s", id, start)
	return instruct("Run %s on %s, and change its option file too.", statement, i.Addr).withSQL(f, statement, i.Addr)
}

// writesThroughProxies counts the proxies that send writes to the primary.
func writesThroughProxies(f *facts) Writes {
	var causes, nodes []string
	var actions instruction
	silent := 0 // a silent sidecar may have left its proxy open
	for _, p := range f.Snapshot.Proxies {
		cause, action := closedProxy(f, p)
		if cause == "" {
			cause, action = writerFailure(f, p)
		}
		if cause != "" {
			causes, nodes = append(causes, cause), append(nodes, p.Node)
			if (p.LeaseExpired || p.Seen.IsZero()) && !p.ProcessEnded && p.CutoffMethod == "" && !p.NeverReached && !p.Hung {
				silent++
			}
			actions = actions.then(action)
		}
	}
	w := withRemedy(Writes{Possible: WritesPossible, Cause: strings.Join(causes, " ")}, actions)
	switch {
	case silent > 0 && silent == len(causes):
		w.Possible, w.Affected = WritesUnknown, "Perhaps clients that use the proxy on "+phrase.List(nodes)
		if open := len(f.Snapshot.Proxies) - silent; open > 0 {
			w.Cause += fmt.Sprintf(" Clients can write through the ProxySQL of %s.", others(open))
		}
	case len(causes) > 0 && len(causes) == len(f.Snapshot.Proxies):
		w.Possible = WritesImpossible
	case len(causes) > 0:
		w.Possible, w.Affected = WritesPartly, "Clients that use the proxy on "+phrase.List(nodes)
	}
	return w
}

func others(n int) string {
	if n == 1 {
		return "the other node"
	}
	return fmt.Sprintf("the other %d nodes", n)
}

// closedProxy returns the reason why a proxy does not send writes to the primary, and what to do.
func closedProxy(f *facts, p topology.Proxy) (cause string, action instruction) {
	restart := func() instruction {
		return instruct("Restart ProxySQL on %s.", p.Node).withService(p.Node, "restart", "proxysql")
	}
	switch {
	case p.ProcessEnded:
		return fmt.Sprintf("The ProxySQL of %s does not run.", p.Node),
			instruct("Start ProxySQL on %s.", p.Node).withService(p.Node, "start", "proxysql")
	case p.CutoffMethod != "":
		return fmt.Sprintf("The ProxySQL of %s does not answer and was cut off.", p.Node), restart()
	case p.NeverReached:
		return fmt.Sprintf("The ProxySQL of %s does not answer: %s.", p.Node, strings.TrimSuffix(p.Error, ".")),
			instruct("Correct proxysql.admin on %s, or start ProxySQL there.", p.Node)
	case p.Hung:
		return fmt.Sprintf("The ProxySQL of %s does not answer.", p.Node), restart()
	case p.LeaseExpired:
		return fmt.Sprintf("The sidecar of %s is silent.", p.Node),
			instruct("Start the sidecar on %s.", p.Node).withService(p.Node, "start", "remora")
	case p.Mode == topology.Open && (p.Writer == "" || p.Writer == f.PrimaryAddr):
		return "", instruction{}
	case p.Conflict != "":
		return fmt.Sprintf("Something else manages the ProxySQL of %s: %s.", p.Node, p.Conflict),
			instruct("See docs/proxysql.md#conflicts.")
	case p.Seen.IsZero():
		return fmt.Sprintf("The sidecar of %s has been silent since this leader started.", p.Node), instruction{}
	case strings.Contains(p.Error, "Access denied"):
		return fmt.Sprintf("The ProxySQL of %s refuses Remora's login.", p.Node),
			instruct("Correct proxysql.user and proxysql.password on %s.", p.Node)
	}
	return fmt.Sprintf("The ProxySQL of %s is closed for writes%s.", p.Node,
		phrase.Colon(strings.TrimSuffix(p.Error, "."))), instruction{}
}

// hungProxyAction names the hung proxies that an operator must stop before a recovery can continue.
func hungProxyAction(f *facts) instruction {
	var nodes []string
	for _, p := range f.Snapshot.Proxies {
		if p.NeverReached && !p.Satisfies(expectedEpoch(f)) {
			_, action := closedProxy(f, p)
			return action
		}
		if p.Hung && !p.RoutesNothing() && !p.LeaseExpired && !p.Satisfies(expectedEpoch(f)) {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 {
		return instruction{}
	}
	return instruct(
		"Stop or restart the ProxySQL of %s, which does not answer: see docs/operations.md#a-proxysql-that-does-not-answer.",
		phrase.List(nodes))
}

// heldBack returns the reasons that prevent an automatic failover, whether the primary is dead or
// not.
func heldBack(f *facts) []Refusal {
	if f.PrimaryAddr == "" || f.Case.Intent != nil {
		return nil
	}
	list := failoverGuards(f)
	q := criteria{kind: KindFailover}
	if ch := choose(f, q); !ch.wait {
		list = append(list, ch.refusals...)
	}
	CompleteRefusals(f.Snapshot.Cluster, list)
	return list
}
