package leader

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/cloning"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// inventoryTime limits the examination of servers before an operation.
const inventoryTime = 20 * time.Second

// Operations returns the operations of the cluster with their progress, the newest last.
func (ctl *Controller) Operations() model.Operations {
	cl := ctl.Ports.Consensus.State().Clusters[ctl.cluster]
	return operation.WithNextSteps(ctl.operations.withProgress(cl.Operations), cl.Downtimes)
}

// BeginOperation checks an order, and stores it unless the request is a dry run. A repeated request
// returns the operation of the first one. The operation continues if ctx ends or the leader
// changes.
func (ctl *Controller) BeginOperation(ctx context.Context, r api.OperationRequest) (op model.Operation, err error) {
	switch known := ctl.Operations().Find(r.ID); {
	case known != nil && !r.DryRun && !isRepetition(ctl.assessed(), r, known):
		return op, fmt.Errorf("%w: the id %.100q already belongs to %s; use a new one", api.ErrBadInput, r.ID, known)
	case known != nil && !r.DryRun:
		op = *known
	case r.Kind == model.RejoinServer:
		op, err = ctl.beginRejoin(ctx, r)
	case r.Kind == model.MoveReplicas:
		op, err = ctl.beginMoves(ctx, r)
	default:
		op, err = ctl.beginAfterPreflight(ctx, r)
	}
	if err != nil && !r.DryRun { // a hook or a script may discard the answer
		ctl.Log.Warn("operation not started", "kind", r.Kind, "server", r.Server, "by", r.By, "error", err)
	}
	if err != nil || r.DryRun || !r.Wait {
		return op, err
	}
	return ctl.awaitOperation(ctx, op)
}

// isRepetition reports whether a request asks for the same work as the operation that has its ID.
func isRepetition(c *assess.Cluster, r api.OperationRequest, known *model.Operation) bool {
	sameServer := func(a, b topology.Addr) bool { return c.Resolve(a) == c.Resolve(b) }
	sameMoves := slices.EqualFunc(r.Moves, known.Moves, func(a, b model.Move) bool {
		return a.Action == b.Action && sameServer(a.Server, b.Server) && sameServer(a.Source, b.Source)
	})
	sameSubject := r.Server == "" || sameServer(r.Server, known.Server)
	return known.Request == r.ID && known.Kind == r.Kind && sameSubject && sameMoves
}

// awaitOperation waits until an operation has ended or needs a person. It returns an error unless
// the operation has succeeded.
func (ctl *Controller) awaitOperation(ctx context.Context, op model.Operation) (model.Operation, error) {
	inTerm, cancel := ctl.untilEnd(ctx)
	defer cancel()
	err := ctl.operations.awaitLedger(inTerm, func(cl *ledger.Cluster) (bool, error) {
		op = *cmp.Or(cl.Operations.Find(op.ID), &model.Operation{ID: op.ID, Order: op.Order, Message: "its record was removed"})
		return !op.IsOpen() || op.IsResting(), nil
	})
	switch {
	case err != nil && ctx.Err() == nil:
		return op, fmt.Errorf("this node is %w any more; repeat the request with the same id", api.ErrNotLeader)
	case err != nil:
		return op, fmt.Errorf("%s: %s continues; see `remora operation show %s`: %w", ctl.cluster, &op, op.ID, err)
	case op.State != model.OperationSucceeded:
		return op, fmt.Errorf("%s: %s has stopped (operation %s): %s%s", ctl.cluster, &op, op.ID, op.DescribeStop(),
			phrase.When(op.Remedy != "", ". %s", phrase.Sentence(op.Remedy)))
	}
	return op, nil
}

// awaitProxiesBehind waits for a moment, and returns true, if a request should be planned again.
// The proxies are behind after each change of the readers, see [recovery.Preparer.AwaitReady].
func awaitProxiesBehind(ctx context.Context, no *model.Refusal, began time.Time) bool {
	return no.Rule == model.RuleProxies && time.Since(began) < recovery.MaxBehind && async.Sleep(ctx, recovery.BehindPoll)
}

// beginAfterPreflight is [Controller.BeginOperation] for the kinds that depend on all servers.
func (ctl *Controller) beginAfterPreflight(ctx context.Context, r api.OperationRequest) (model.Operation, error) {
	o := ctl.operations
	if err := checkStart(r.StartAt, o.now()); err != nil {
		return model.Operation{}, err
	}
	ctl.Tests.TestNow(ctx, ctl.cluster)
	c, unread := ctl.readAll(ctx, nil)
	op, no := operation.Plan(c, r.Order, o.now())
	for began := time.Now(); no != nil && awaitProxiesBehind(ctx, no, began); {
		c = ctl.assessed()
		op, no = operation.Plan(c, r.Order, o.now())
	}
	var refusals []model.Refusal
	var prepare func(context.Context) error
	var site *model.Site
	if r.Kind.IsOfSite() {
		op, site, no = ctl.site.plan(ctx, c, &r)
	}
	switch {
	case unread != "" && !r.DryRun && r.Kind != model.SiteTakeover:
		refusals = append(refusals, notRead(unread))
	case o.isAdmission(c, r.Order):
		op, refusals = o.planAdmission(ctx, c, r.Order)
	case r.Kind == model.AddServer:
		op, prepare, refusals = o.planAddition(ctx, c, &r)
	case no != nil:
		refusals = append(refusals, *no)
	case r.Kind == model.RollingRestart:
		refusals = o.checkRestarts(ctx, c, &op, r.Force)
	case r.Kind == model.SiteRebuild:
		refusals = o.checkCopies(ctx, &op)
	}
	for n := range refusals {
		refusals[n].Overridable = false // that field is about forced recoveries
	}
	if len(refusals) > 0 {
		var refused error = &api.RefusedError{Refusals: refusals,
			Message: fmt.Sprintf("%s: %s was refused, and nothing was changed: %s", ctl.cluster, &op, refusals[0].Message)}
		return op, cmp.Or(ctl.refuseDuringRecovery(), refused) // a recovery explains most other refusals
	}
	if r.DryRun {
		return op, nil
	}
	if prepare != nil {
		if err := prepare(ctx); err != nil {
			return op, fmt.Errorf("%s: Remora could not create its account on %s: %w", ctl.cluster, r.Server, err)
		}
	}
	op.Request = r.ID
	return o.begin(ctx, op, site)
}

// checkStart checks the start time of an operation. Zero means now.
func checkStart(start, now time.Time) error {
	if !start.IsZero() && start.Before(now) {
		return fmt.Errorf("%w: the start time is in the past", api.ErrBadInput)
	}
	if start.After(now.AddDate(1, 0, 0)) {
		return fmt.Errorf("%w: the start time is more than a year away", api.ErrBadInput)
	}
	return nil
}

// begin stores a planned operation, and returns it with its ID.
func (o *operations) begin(ctx context.Context, op model.Operation, site *model.Site) (model.Operation,
	error) {
	res, err := o.Proposer.Commit(ctx, ledger.Command{By: op.By, At: o.now(),
		BeginOperation: &ledger.BeginOperation{Operation: op, Site: site}})
	if res.IsRefused() {
		return op, &api.RefusedError{Message: res.Refused}
	}
	if stored := o.list().Find(op.Request); stored != nil {
		if site != nil {
			o.Log.Info("site state changed", "state", site.State, "generation", site.Generation, "why", op.String())
			o.site.news.Notify()
		}
		return *stored, nil
	}
	return op, errors.Join(err, fmt.Errorf("%w: the operation may have begun; try again", api.ErrNotLeader))
}

// beginClone begins the operation for a clone that the policy asks for: the addition of an empty
// server, or else a rejoin.
func (o *operations) beginClone(ctx context.Context, step model.Step) error {
	c := o.assessed()
	order := model.Order{Kind: model.RejoinServer, Server: step.Target, Clone: true, Reason: step.Reason,
		Timeout: c.Policy.Clone.Timeout}
	op := model.Operation{Cluster: o.cluster, Order: order, State: model.OperationRunning, StartedAt: o.now(),
		Tasks: []model.Task{{Server: step.Target, Phase: model.PhaseWaiting}}}
	if s := c.Server(step.Target); s != nil && s.IsEmpty() {
		r := api.OperationRequest{Order: model.Order{Kind: model.AddServer, Server: step.Target, Reason: step.Reason}}
		var refusals []model.Refusal
		op, _, refusals = o.planAddition(ctx, c, &r)
		if len(refusals) > 0 {
			return errorOfAddition(refusals[0], step.Target)
		}
		if !op.Clone {
			return fmt.Errorf("%s is no longer empty", step.Target)
		}
	}
	op.Request, op.IsAutomatic = rand.Text(), true
	if err := o.checkLastCopy(ctx, &op, step); err != nil { // a failed operation would stop all rebuilds
		return err
	}
	_, err := o.begin(ctx, op, nil)
	return err
}

// errorOfAddition makes a refusal final if only a person can change it. Each attempt reads the
// sizes of all tables of the primary.
func errorOfAddition(no model.Refusal, target topology.Addr) error {
	if no.Subject != target || no.Rule == model.RuleStale || no.Rule == model.RuleBusy {
		return errors.New(no.String())
	}
	return &model.FinalError{Err: errors.New(no.Message), Solution: no.Remedy}
}

// ControlOperation pauses, resumes or cancels an operation.
func (ctl *Controller) ControlOperation(ctx context.Context, id string, r api.ControlRequest) (model.Operation,
	error) {
	o := ctl.operations
	if !o.deciding.Take(ctx) {
		return model.Operation{}, ctx.Err()
	}
	defer o.deciding.End()
	c, _ := ctl.readAll(ctx, nil)
	op := o.list().Find(id)
	if op == nil {
		return model.Operation{}, fmt.Errorf("operation %.100q of cluster %s: %w", id, ctl.cluster, api.ErrNotFound)
	}
	changed, no := operation.Control(c, *op, operation.Signal(r.Action), r.By, o.now())
	if no == nil && op.State == model.OperationFailed && changed.IsOpen() {
		no = o.refuseNewData(ctx, &changed)
	}
	if no != nil {
		return *op, &api.RefusedError{Message: ctl.cluster + ": " + no.Message, Refusals: []model.Refusal{*no}}
	}
	var refused *ledger.RefusedError
	if err := o.update(ctx, r.By, model.OperationChange{Operation: changed}); errors.As(err, &refused) {
		return *op, &api.RefusedError{Message: err.Error()}
	} else if err != nil {
		return *op, err
	}
	return changed, nil
}

// refuseNewData refuses to repeat the copy of an addition if the server has data. They may be newer
// than the checks of the request.
func (o *operations) refuseNewData(ctx context.Context, op *model.Operation) *model.Refusal {
	if op.Kind != model.AddServer || !op.Clone || op.Tasks[0].Phase != model.PhaseWaiting {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryTime)
	defer cancel()
	return doctor.RefuseSecondCopy(o.cluster, o.adapters.Provisioner.Inventory(ctx, op.Server, nil))
}

// checkCopies checks the donor and the target of each copy of a rebuild.
func (o *operations) checkCopies(ctx context.Context, op *model.Operation) []model.Refusal {
	for _, t := range op.Tasks {
		if !o.Config.Current().Lists(t.Donor) {
			return []model.Refusal{*model.RefuseServer(t.Donor, "target",
				"the configuration file on %s does not allow %s to receive Remora's password", o.Config.Node, t.Donor).
				Advising("add it to discovery.allow on each voter, and run `remora config reload`")}
		}
		step := model.Step{Kind: model.Clone, Target: t.Server, Source: t.Donor}
		if _, err := o.readyClone(ctx, []model.Step{step}, false); err != nil {
			return []model.Refusal{*model.RefuseServer(t.Server, "clone", "%s", err.Error()).
				Advising("see docs/operate/servers.md#copy-a-server")}
		}
	}
	return nil
}

// checkRestarts checks the command of a rolling restart, and the servers before a major upgrade.
func (o *operations) checkRestarts(ctx context.Context, c *assess.Cluster, op *model.Operation,
	isForced bool) (refusals []model.Refusal) {
	for _, t := range op.Tasks {
		if _, err := restartCommand(o.Config.Current(), op.Command, t.Server); err != nil {
			return []model.Refusal{*model.RefuseServer(t.Server, "command", "%s", err.Error()).
				Advising("correct the name, or the file on each voter. After a change of the file, run `remora config reload`")}
		}
	}
	if op.Series == "" || o.adapters.Provisioner == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryTime)
	defer cancel()
	servers := make([]doctor.Server, len(c.Servers))
	var running sync.WaitGroup
	for n, s := range c.Servers {
		running.Go(func() { servers[n] = o.adapters.Provisioner.Inventory(ctx, s.Addr, nil) })
	}
	running.Wait()
	obstacles, warnings := doctor.CheckUpgrade(servers, op.Series)
	op.Warnings = append(op.Warnings, warnings...)
	for _, no := range obstacles {
		if isForced && no.Overridable {
			op.Warnings = append(op.Warnings, "Overridden: "+phrase.Sentence(no.Message))
		} else {
			refusals = append(refusals, no)
		}
	}
	return refusals
}

// restartCommand returns the command line that restarts a server, before its placeholders are
// replaced.
func restartCommand(cfg *config.Config, name string, a topology.Addr) (string, error) {
	line, ok := cfg.Commands[name]
	switch unknown := (policy.CloneOrder{Server: a, Primary: a}).UnknownPlaceholder(line); {
	case !ok:
		return "", fmt.Errorf("`commands` in the configuration file on %s has no entry %.100q; it has %q", cfg.Node,
			name, slices.Sorted(maps.Keys(cfg.Commands)))
	case unknown != "":
		return "", fmt.Errorf("the command %q contains %s, but a rolling restart has only {cluster}, {server} and "+
			"{primary}; the last two also accept the suffix Host or Port", name, unknown)
	case !cfg.Lists(a):
		return "", fmt.Errorf("neither the seeds nor discovery.allow in the configuration file on %s list %s", cfg.Node, a)
	}
	return line, nil
}

// planAddition examines a new server, and decides whether it needs a copy. Only `prepare` changes
// the server; it is nil if Remora's account works there.
func (o *operations) planAddition(ctx context.Context, c *assess.Cluster, r *api.OperationRequest) (
	op model.Operation, prepare func(context.Context) error, _ []model.Refusal) {
	op.Order = r.Order
	if refusals := o.refuseAddress(c, &op, r.Login != nil); len(refusals) > 0 {
		return op, nil, refusals
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryTime)
	defer cancel()
	inventory := func(a topology.Addr) doctor.Server { return o.adapters.Provisioner.Inventory(ctx, a, nil) }
	x := o.readAddition(ctx, c, r.Server, r.Clone)
	if login := (*mysql.Login)(r.Login); x.Target.Error != "" && login != nil {
		x.Target, x.LacksAccount = o.adapters.Provisioner.Inventory(ctx, r.Server, login), true
		prepare = func(ctx context.Context) error {
			return o.adapters.Provisioner.CreateAccount(ctx, r.Server, *login, x.Primary.Account.Name)
		}
	}
	if hasData(c.Server(r.Server)) && len(x.Target.Inventory.Databases) > 0 {
		return op, nil, []model.Refusal{o.refuseMember(r.Server)}
	}
	needsCopy, refusals := x.CheckTarget()
	if len(refusals) > 0 && !needsCopy {
		return op, nil, refusals
	}
	order := r.Order
	order.Clone = needsCopy
	op, no := operation.Plan(c.WithNewServer(topology.Server{Addr: r.Server, State: x.Target.State,
		Reach: topology.Up, ReadAt: c.Snapshot.TakenAt}, needsCopy), order, o.now())
	switch {
	case no != nil && !needsCopy:
		no.Advising("restore a recent backup of this cluster. Or add --clone, which deletes the data of the server").WithCommand()
		fallthrough
	case no != nil:
		return op, nil, append(refusals, *no)
	case !needsCopy:
		return op, nil, nil
	}
	step := model.Step{Kind: model.Clone, Target: r.Server, Source: op.Tasks[0].Donor}
	if why := cloning.WhyCloneCommandIsForbidden(o.Config.Current(), o.Ports.Consensus.State().Spec(o.cluster), step); why != nil {
		refusals = append(refusals, *model.Refuse("command", "%s", why.String()).Advising("then try again"))
	}
	donor := inventory(step.Source)
	if r.Timeout == 0 {
		op.Timeout = max(op.Timeout, policy.Duration(donor.Inventory.CopyTime()))
	}
	op.MayDeleteData = r.Clone
	warnings, ofCopy := x.CheckCopy(donor)
	op.Warnings = warnings
	return op, prepare, append(refusals, ofCopy...)
}

// readAddition reads the primary last, so that it has every heartbeat that a replica can have.
func (o *operations) readAddition(ctx context.Context, c *assess.Cluster, a topology.Addr,
	mayDeleteData bool) doctor.Addition {
	read := o.adapters.Provisioner.Inventory
	return doctor.Addition{Policy: c.Policy, Cluster: o.cluster, Members: c.Servers, Resolve: c.Resolve,
		MayDeleteData: mayDeleteData, Target: read(ctx, a, nil), Primary: read(ctx, c.PrimaryAddr, nil)}
}

// checkOrigin examines a new server again before the steps that copy or attach it. After a copy,
// its data and its source are those of the donor.
func (o *operations) checkOrigin(ctx context.Context, op *model.Operation) ([]model.Refusal, error) {
	task := op.Current()
	if op.Kind != model.AddServer || task == nil {
		return nil, nil
	}
	if op.Clone && task.Phase != model.PhaseCopying {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryTime)
	defer cancel()
	x := o.readAddition(ctx, o.assessed(), op.Server, op.MayDeleteData)
	if no := doctor.RefuseSecondCopy(o.cluster, x.Target); no != nil && op.IsAutomatic { // it may have its disk again
		return nil, errors.New(no.String())
	}
	return x.CheckOrigin()
}

// hasData reports whether a member had data at its last reading. s may be nil.
func hasData(s *assess.Server) bool {
	return s.WasRead() && s.Record.Cloning == nil && !s.Executed.Empty() && !s.IsEmpty()
}

// refuseAddress refuses an addition before any password is sent to the server. If a member cannot
// be read, only the login of the request can show whether an empty server has replaced it.
func (o *operations) refuseAddress(c *assess.Cluster, op *model.Operation, hasLogin bool) (list []model.Refusal) {
	a := op.Server
	state := o.Ports.Consensus.State()
	known, of := c.Server(c.Resolve(a)), o.Observer.ClusterOf(a)
	isInUse := hasData(known) && (known.Fresh() || !hasLogin)
	switch {
	case c.Primary.IsGroupMember():
		return []model.Refusal{*c.Primary.RefuseGroupMember()}
	case (of != "" && of != o.cluster) || slices.Contains(c.Foreign, a) || c.Policy.Server(a).Ignore:
		return []model.Refusal{*model.RefuseServer(a, "target", "%s belongs to another cluster, or the policy ignores it", a).
			Advising("remove it there first")}
	case c.RefuseInactive() != nil:
		list = append(list, *c.RefuseInactive())
	case o.adapters.Provisioner == nil || !c.Primary.Fresh() || c.Intent != nil:
		list = append(list, *model.RefuseServer(a, "primary", "the primary is unavailable").
			Advising("wait until `remora status` shows a healthy primary"))
	}
	if isInUse && known.Addr == a && c.MayLackAccounts(known) {
		return append(list, *c.RefuseWithoutAccounts(known))
	}
	if known != nil && (known == c.Primary || known.Addr != a || isInUse) {
		return append(list, o.refuseMember(a))
	}
	if !o.Config.Current().Lists(a) {
		list = append(list, *model.RefuseServer(a, "target", "the configuration file on %s does not allow %s to receive passwords",
			o.Config.Node, a).
			Advising("run the command on a voter, and trust the server when it asks. Or add it to discovery.allow on each voter"))
	}
	if o.Config.Current().MySQL.For(state.Spec(o.cluster).Account).ReplicationUser == "" {
		list = append(list, *model.RefuseServer(a, "replication_account", "Remora has no account with which %s could replicate", a).
			Advising("set mysql.replication_user and its password"))
	}
	return list
}

// refuseMember refuses to add a server that the cluster already has.
func (o *operations) refuseMember(a topology.Addr) model.Refusal {
	return *model.RefuseServer(a, "target", "%s is already a server of cluster %s", a, o.cluster).
		Advising("to replace its data, run `remora server rejoin %s %s --clone`", o.cluster, a.ShellWord())
}
