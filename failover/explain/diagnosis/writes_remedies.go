package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// The functions of this package only propose actions. explain.Examine drops those that Remora
// would refuse, and sorts the others.

// writesDuringRecovery is the answer while the proxies hold writes for the open recovery.
func writesDuringRecovery(c *assess.Cluster) model.Writes {
	in, stages := c.Intent, plan.Remaining(c)
	cause := phrase.Sentence("the " + string(in.Kind) + " from " + string(in.From) + " to " + string(in.To) + " " +
		in.DescribeState())
	if from := c.Server(in.From); c.IsDead(in.From) && from.IsShownDown() {
		cause = "Primary " + string(in.From) + " is down. " + cause
	} else if c.IsDead(in.From) {
		cause = "Remora cannot read primary " + string(in.From) + ". " + cause
	}
	if in.IsReversed() {
		return impossible(cause, reversedActions(c)...)
	}
	actions := correctLogIn(c, in.To)
	if len(stages) == 0 {
		return impossible(cause, append(actions, advice.Wait.Now())...)
	}
	if to := c.Server(in.To); to.Fresh() && to.IsReplica() {
		x := to.Channel()
		if x.IO != topology.ThreadYes && x.IOError != "" && x.Source != in.From && c.Server(x.Source).Fresh() {
			cause += " " + phrase.Sentence(fmt.Sprintf("%s cannot fetch transactions from %s: %s", to.Addr, x.Source, x.IOError))
			actions = append(actions, repairConnection(c, to, x))
		}
	}
	if server := decision.Applying(c, stages[0]); server != nil {
		wait := advice.Wait.On(server.Addr).Saying("writes return by themselves when %s has applied its relay log", server.Addr)
		wait.Progress = decision.ProgressOf(c, server)
		return impossible(cause, slices.Concat(actions, lockActions(c.BlockageOf(server.Addr)), []advice.Action{wait},
			cancelActions(c))...)
	}
	if instead := actionsAfterFailures(c, stages[0]); len(instead) > 0 {
		return impossible(cause, append(actions, instead...)...)
	}
	if slices.ContainsFunc(stages[0], func(s model.Step) bool { return s.Kind.Info().Executor == model.ByProxies }) {
		actions = append(BlockingProxyActions(c), actions...)
	}
	return impossible(cause+failingStep(c, stages[0]),
		slices.Concat(actions, waitingActions(c, stages[0][0]), cancelActions(c))...)
}

// actionsAfterFailures proposes what to do if a step of the open recovery keeps failing; nothing if
// none does. Nothing then suggests that waiting helps.
func actionsAfterFailures(c *assess.Cluster, stage model.Stage) []advice.Action {
	const usual = 5 * time.Second
	t, keepsFailing := xslices.Find(c.Attempts.Of(model.OwnerRecovery), func(t model.Attempt) bool {
		return t.Failed() && !t.IsTimeout && t.Last.Sub(t.First) >= usual && slices.ContainsFunc(stage, t.AppliesTo)
	})
	if !keepsFailing {
		return nil
	}
	page := symptomsPage + "#a-failover-takes-long"
	if t.Step.Kind == model.ApplyRelayLog {
		page = relayLogPage
	}
	list := []advice.Action{read(page, t.Step.Target).Saying("remove the cause of this error, and the %s continues",
		c.Intent.Kind)}
	if guard.RefuseWritable(c, guard.Cancellation) == nil {
		list = append(list, advice.CancelRecovery.On(c.PrimaryAddr))
	}
	return list
}

// reversedActions proposes what to do while a recovery is cancelled, or reopens its old primary.
func reversedActions(c *assess.Cluster) []advice.Action {
	effect, ends := plan.DescribeCancel(c)
	switch {
	case c.Intent.CancelledBy == "":
		return []advice.Action{advice.Wait.Now().Saying("Remora is trying to reopen %s", c.PrimaryAddr)}
	case ends:
		return append([]advice.Action{advice.Wait.Now().Saying("%s", effect)}, failoverActions(c)...)
	}
	var list []advice.Action
	for _, s := range c.Servers {
		if !s.Fresh() {
			list = append(list, restoreServer(c, s))
		}
	}
	if len(list) == 0 && c.HasLostData().Answer != assess.Yes {
		list = append(list, read(symptomsPage+"#a-failover-takes-long").Saying("%s", effect))
	}
	return append(list, failoverActions(c)...)
}

// cancelActions proposes to cancel a failover if that would restore writes on the old primary.
func cancelActions(c *assess.Cluster) []advice.Action {
	if !c.Intent.WasDead || guard.RefuseWritable(c, guard.Cancellation) != nil {
		return nil
	}
	return []advice.Action{advice.CancelRecovery.On(c.PrimaryAddr)}
}

// lockActions proposes how to end the wait for a lock; nothing if Remora cannot name a session.
func lockActions(b *model.Blockage) (list []advice.Action) {
	if b == nil || !b.IsLocked {
		return nil
	}
	if b.Holder != nil && b.Holder.ChangesSchema {
		list = append(list, advice.Wait.On(b.Server).Saying("the lock ends with the schema change. A kill discards its "+
			"work, and its rollback can take long"))
	}
	if b.Holder != nil {
		list = append(list, advice.KillSession.On(b.Server).Running("KILL %d", b.Holder.ID).
			Saying("its open transaction is rolled back"))
	}
	if b.SchemaChange != nil {
		list = append(list, advice.KillStatement.On(b.Server).Running("KILL QUERY %d", b.SchemaChange.ID))
	}
	return list
}

// waitingActions proposes what to do while the open recovery is at a step.
func waitingActions(c *assess.Cluster, step model.Step) []advice.Action {
	const usual = 5 * time.Second
	if c.Snapshot.TakenAt.Sub(c.RecoveryStart()) < usual || !step.OnlyWaits {
		return []advice.Action{advice.Wait.Now().Saying("writes return when the %s has ended", c.Intent.Kind)}
	}
	if nodes := c.ProxiesKeepingRoute(); step.Kind == model.FenceProxies && len(nodes) > 0 {
		return []advice.Action{advice.CheckSidecar.At(nodes...), advice.ConfirmFenced.At(nodes...)}
	}
	list := []advice.Action{read(symptomsPage+"#a-failover-takes-long").Saying("%s", step.Reason)}
	if step.EndsWithFailover {
		return append(list, failoverActions(c)...)
	}
	ch := promotion.Choose(c, promotion.CurrentRequest(c))
	if step.Kind != model.ApplyRelayLog || len(ch.Refusals) == 0 || !c.IsDead(c.PrimaryAddr) || !c.Server(c.Intent.To).Fresh() {
		return list
	}
	// The last candidate was refused after the failover had started.
	return withoutCandidate(c, ch.Refusals)
}

// withoutCandidate proposes what to do if the primary has failed, and no replica can be promoted
// without force.
func withoutCandidate(c *assess.Cluster, refusals []model.Refusal) []advice.Action {
	forced, repairs := failoverActions(c), []advice.Action(nil)
	if len(forced) == 0 {
		repairs = makePromotable(c, refusals)
	}
	switch {
	case c.IsDead(c.PrimaryAddr):
		return slices.Concat(restorePrimary(c), repairs, forced)
	case c.CannotCommit():
		return slices.Concat([]advice.Action{findStall(c)}, repairs, forced)
	case len(forced) > 0: // the primary has lost transactions
		return forced
	case len(repairs) == 0:
		repairs = []advice.Action{actionOf(decision.MainReason(refusals))}
	}
	return append(repairs, read(missingRowsPage, c.PrimaryAddr).Saying("look for a backup that has the lost transactions"),
		advice.ForceWritable.On(c.PrimaryAddr))
}

// restorePrimary proposes how to get a dead primary back. If another server responds at its
// address, only a person can tell whether that is the primary, so there is no command.
func restorePrimary(c *assess.Cluster) []advice.Action {
	if hasUnresolvedName(c.ProbeFailures(c.Primary)) || c.Primary.AcceptsLogins() {
		return []advice.Action{restoreServer(c, c.Primary)}
	}
	if c.Primary.ReplacedView() == nil {
		a := c.OnlyWritable()
		return []advice.Action{advice.StartServer.On(c.PrimaryAddr).Saying("%s", phrase.When(a != "", "If you have "+
			"promoted %s manually, finish the steps in docs/on-call/by-hand.md instead.", a))}
	}
	known := c.Primary.Identity
	return []advice.Action{read(serversPage+"#a-server-was-replaced", c.PrimaryAddr).Saying("make sure that %s is the address "+
		"of the primary%s", c.PrimaryAddr, phrase.When(known.ServerUUID == "" && known.ServerID != 0,
		", whose server_id was %d", known.ServerID))}
}

// failoverActions proposes the failover that `remora failover` would choose. If that command needs
// the name of a server, it proposes the best one. It proposes nothing if none can be promoted.
func failoverActions(c *assess.Cluster) []advice.Action {
	q := promotion.Criteria{Kind: model.KindFailover, Force: true}
	ch := promotion.Choose(c, q)
	for _, x := range ch.All {
		if !ch.Ok() {
			q.Target = x.Addr
			ch = promotion.Choose(c, q)
		}
	}
	if !ch.Ok() || c.Observed || c.Primary.IsGroupMember() {
		return nil
	}
	to := ch.Best
	a, cost := advice.Failover.On(to.Addr), "The most recent transactions may be lost"
	catalogue.DescribeOverridden(c.Snapshot.Cluster, to.Addr, to.Refusals)
	for _, r := range to.Refusals {
		cost += ". " + r.Title
		if promotion.LosesRows(r) { // the first screen may show only the beginning
			cost = phrase.Sentence(r.Effect) + " " + cost
		}
	}
	exposure, isFailing := c.ExposureOf(to.Server), c.IsDead(c.PrimaryAddr) || c.Symptoms.IsReplaceable || isIntermittent(c)
	switch lacks := c.DescribeMissingDatabases(to.Addr); {
	case lacks != nil: // so the failover is no remedy that can simply be run
		return []advice.Action{read(missingRowsPage, to.Addr).
			Saying("check why %s. Force a failover to it only if no application needs that data. %s", lacks, cost)}
	case len(exposure.Doubts) > 0:
		cost = phrase.Sentence(exposure.Doubts[0]) + " " + cost
	case exposure.IsLossless() && len(ch.Overridden) == 0 && isFailing:
		a.Cost, cost = advice.Harmless, "It has every acknowledged transaction"
	}
	return []advice.Action{a.Saying("%s", cost)}
}

// correctLogIn proposes what to do if the next primary refuses the leader's login, and no other
// sidecar could take over.
func correctLogIn(c *assess.Cluster, to topology.Addr) []advice.Action {
	if c.Server(to) == nil || leaderIsWrong(c, ofServers) {
		return nil
	}
	return xslices.Map(c.WhyStepsFail(c.Server(to)), func(no model.Refusal) advice.Action {
		return ExplainRefusal(no).Saying("%s", no.Message)
	})
}

// makePromotable proposes how to get a candidate if not even a forced failover is possible. It
// ignores the refusals that force overrides, because their repair would not help.
func makePromotable(c *assess.Cluster, refusals []model.Refusal) []advice.Action {
	for _, no := range refusals {
		if no.Overridable || promotion.CheckOf(no.Rule) == "" {
			continue
		}
		if list := repairWithoutPrimary(c, no); len(list) > 0 {
			return list
		}
	}
	return nil
}

// repairWithoutPrimary proposes how to remove the cause of a refusal; nothing if that needs the
// primary.
func repairWithoutPrimary(c *assess.Cluster, no model.Refusal) []advice.Action {
	const relax = "SET GLOBAL gtid_strict_mode=0"
	s, a := c.Server(no.Subject), read(stoppedPage, no.Subject)
	switch src := s.Channel(); {
	case no.Rule == model.RuleLogBin:
		a = advice.EnableBinlog.On(no.Subject)
	case !s.Fresh(), s.HasRestartedWhileRelaxed(),
		slices.Contains([]string{model.RuleClone, model.RulePurged, model.RuleIndirect, model.RuleStopped},
			no.Rule): // these need the primary
		return nil
	case no.Rule == model.RuleForgotten:
		return restoreHistory(c, s)
	case no.Rule == model.RuleServerID:
		a = newServerID(c, s)
	case no.Rule != model.RuleSQLError || src == nil:
		a = ExplainRefusal(no).Saying("%s", no.Message)
	case src.SQLErrno == topology.OutOfOrderGTID && src.IO == topology.ThreadNo:
		a = advice.RelaxStrictMode.On(no.Subject).Running(relax).Saying("do not start replication there, because " +
			"MariaDB would delete the relay log")
	case src.IO == topology.ThreadNo && src.GTID && c.Traits.DropsRelayLog:
		a = read(relayLogPage, no.Subject).Saying("do not start replication on %s, because MariaDB would delete its relay log",
			no.Subject)
	case src.SQLErrno == topology.OutOfOrderGTID:
		a = advice.RelaxStrictMode.On(no.Subject).Running(relax + "; START SLAVE SQL_THREAD")
	default:
		a = a.Saying("find the cause of the replication error on %s", no.Subject)
	}
	return []advice.Action{a}
}

// restoreHistory proposes to give a MySQL replica the GTIDs back that it had applied. An
// interrupted clone also removes GTIDs, but drops the databases first. So there is no action unless
// the replica had all databases after the primary failed.
func restoreHistory(c *assess.Cluster, s *assess.Server) []advice.Action {
	here, primary := c.LastTest(s.Addr), c.LastTest(c.PrimaryAddr)
	if !c.IsDead(c.PrimaryAddr) || !c.Primary.WasRead() {
		return nil
	}
	knowsDatabases := primary != nil && len(primary.Databases) > 0
	wasListedSince := here != nil && here.ListedAt.After(c.Primary.ReadAt)
	isMissing := func(name string) bool { return !slices.Contains(here.Databases, name) }
	if !knowsDatabases || !wasListedSince || slices.ContainsFunc(primary.Databases, isMissing) {
		return nil
	}
	applied := c.ForgottenToRestore(s)
	if applied.Empty() {
		return nil
	}
	return []advice.Action{advice.RestoreGTIDs.On(s.Addr).Running(`SET GLOBAL gtid_purged="+%s"`, applied)}
}

// BlockingProxyActions proposes what to do about the proxies that a recovery cannot fence.
func BlockingProxyActions(c *assess.Cluster) (list []advice.Action) {
	for _, p := range c.Snapshot.Proxies {
		if p.Satisfies(expectedEpoch(c)) {
			continue
		}
		isHung := p.Hung && !p.RoutesNothing() && !p.LeaseExpired
		switch {
		case p.NeverReached:
			_, actions := WhyProxyBlocks(c, p)
			list = append(list, actions...)
		case isHung && p.Silent && !slices.Contains(c.ProxiesKeepingRoute(), p.Node): // nobody would report its restart
			list = append(list, advice.CheckSidecar.At(p.Node), advice.ConfirmFenced.At(p.Node))
		case isHung:
			list = append(list, advice.RestartProxy.At(p.Node).Saying("the %s waits for a proxy that does not respond",
				c.Intent.Kind))
		}
	}
	return list
}

// WhyProxyBlocks returns the reason why a proxy does not send writes to the primary, or may not,
// and proposes what to do. The cause is nil if it does.
func WhyProxyBlocks(c *assess.Cluster, p topology.Proxy) (cause *reason.Reason, _ []advice.Action) {
	if cause, actions := decision.WhyProxyIsDown(p); cause != nil {
		return cause, actions
	}
	because := func(format string, actions ...advice.Action) (*reason.Reason, []advice.Action) {
		return reason.New(strings.Replace(format, "NODE", p.Node, 1)), actions
	}
	failure := strings.TrimSuffix(p.Error, ".")
	switch {
	case p.LeaseExpired && p.SidecarProblem != "":
		return reason.New(phrase.Sentence(p.DescribeProblem())), []advice.Action{readAt(emergencyPage+"#damaged-files", p.Node).
			Saying("check data_dir and its disk on %s", p.Node)}
	case p.LeaseExpired:
		return because("The sidecar on NODE is not reporting"+phrase.When(c.WhyFenced(p) != nil,
			", and the servers do not confirm its route, because %s", c.WhyFenced(p))+".", advice.CheckSidecar.At(p.Node))
	case p.Mode == topology.Open && (p.Writer == "" || p.Writer == c.PrimaryAddr):
		return nil, nil
	case p.Conflict != "":
		return because("Remora cannot manage ProxySQL on NODE: "+p.Conflict+".", advice.RemoveConflict.At(p.Node))
	case p.Seen.IsZero():
		return because("The sidecar on NODE has not reported to the current leader.")
	case p.LoginRefused:
		return because("ProxySQL on NODE rejects Remora's login.", readAt("docs/reference/configuration.md", p.Node).
			Saying("check proxysql.user and proxysql.password in the sidecar configuration on %s", p.Node))
	case isReportOutdated(c, p):
		return because("The sidecar on NODE has not reported the current writer.")
	case writesToWritableReplica(c, p):
		return because("ProxySQL on NODE sends writes to "+string(p.Writer)+", which is writable but is not the primary. "+
			"The primary does not get these writes.", read("docs/start/requirements.md#settings-in-mycnf", p.Writer).
			Saying("set %s read-only at once, and also in its option file", p.Writer))
	case c.Observed && failure == "" && !isUnread(c, p):
		return because("ProxySQL on NODE is not routing writes to this cluster, which Remora only observes.", advice.Manage.Now())
	case p.Mode == topology.Open:
		return because("ProxySQL on NODE sends writes to " + string(p.Writer) + phrase.Colon(failure) + ".")
	case p.Mode == topology.Fenced, p.Mode == topology.Paused:
		return because("ProxySQL on NODE is not routing writes" + phrase.Colon(failure) + ".")
	}
	return because("The sidecar on NODE has not read the route of its ProxySQL" + phrase.Colon(failure) + ".")
}
