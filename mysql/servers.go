package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Servers executes the steps that change database servers. It is safe for concurrent use, also for
// the same server.
type Servers struct {
	// Confirm is called before each request that changes a server. If it returns an error, the
	// request is not sent: this process may pause between two requests for any time, and another
	// leader may have taken over. Verify must also make a new quorum round. It is called after a
	// session has taken the leader's lock. Nil allows everything. Set both before the first Do.
	Confirm, Verify func(ctx context.Context) error

	// CheckIdentity returns an error if acts may not change the server at an address, which has this
	// ID; see [topology.Identity]. Nil allows every server. Set it before the first Do.
	CheckIdentity func(addr topology.Addr, id string) error

	// ProxyPasswords returns the passwords of this node's proxy by user, and may be nil. Set it before
	// the first test.
	ProxyPasswords func(ctx context.Context) (map[string]string, error)

	cfg *session.Config
	log *slog.Logger

	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	acts     sync.WaitGroup
	lost     lostStatements
	refusals sync.Map // by address: the last [accountRefusal]
	// passwordVerdicts has the last [passwordVerdicts] for each address.
	passwordVerdicts sync.Map
	// accountVersions has a string for each address, see [Servers.noteAccounts].
	accountVersions sync.Map
	closed          sync.Map     // by address: the [closedEvents]
	setups          sync.Map     // by address: the [setupMemory]
	kept            keptSessions // for heartbeats
	held            keptSessions // for steps, see Lock
	upstream        keptSessions // see ReadUpstream
	turns           sync.Map     // by address, see takeTurn
}

// NewServers returns an executor. The configuration must be complete. The log contains details,
// such as ended sessions and changed events; nil disables it.
func NewServers(cfg *session.Config, log *slog.Logger) *Servers {
	s := &Servers{cfg: cfg, log: cmp.Or(log, slog.New(slog.DiscardHandler))}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close ends running acts, which then fail, and waits for them.
func (s *Servers) Close() {
	s.cancel()
	s.acts.Wait()
	s.CloseHeartbeatSessions()
	s.CloseUpstreamSessions()
	s.Release()
}

// ErrNotServerStep is returned by Do for a step that does not concern a database server.
var ErrNotServerStep = errors.New("this step does not apply to a database server")

// acts are the functions for the steps on a server.
var acts = map[model.StepKind]func(*actor, context.Context, model.Step) error{
	model.SetReadOnly:      (*actor).setReadOnly,
	model.ApplyRelayLog:    (*actor).applyRelayLog,
	model.CatchUp:          (*actor).catchUp,
	model.RelaxSyncing:     (*actor).relaxSyncing,
	model.RestoreSyncing:   (*actor).restoreSyncing,
	model.SetVariables:     (*actor).setVariables,
	model.ConfigureApplier: (*actor).configureApplier,
	model.StopReceiving:    (*actor).stopReceiving,
	model.SetSemiSync:      (*actor).adjustSemiSync,
	model.ReleaseCommits:   (*actor).endCommitWaits,
	model.Promote:          (*actor).promote,
	model.Repoint:          (*actor).repoint,
	model.SetWritable:      (*actor).setWritable,
	model.StartReplica:     (*actor).startReplica,
	model.StopReplica:      (*actor).stopReplica,
	model.DisableEvents:    (*actor).endEvents,
	model.EnableEvents:     (*actor).enableEvents,
	model.Detach:           (*actor).detach,
	model.Inject:           (*actor).inject,
	model.Clone:            (*actor).clone,
	model.FollowUpstream:   (*actor).followUpstream,
	model.StopUpstream:     (*actor).stopUpstream,
	model.LeaveUpstream:    (*actor).leaveUpstream,
}

// Do executes a step on a server. A step without a function in acts is ErrNotServerStep.
//
// It returns nil if the server has the desired state, and changes nothing if that was so before. It
// is limited by ctx and by [model.Step.Limit]. A SetReadOnly that failed takes up to a second
// more, to restore semi-sync and to end its statements on the server. Errors are of type [*Error].
func (s *Servers) Do(ctx context.Context, step model.Step) error {
	act := acts[step.Kind]
	if act == nil {
		return &Error{Op: string(step.Kind), Addr: step.Target, Err: ErrNotServerStep}
	}
	ctx, cancel := context.WithTimeout(ctx, s.limitOf(step))
	defer cancel()
	return s.forStep(ctx, step, func(ctx context.Context, a *actor) error {
		a.isStep = true
		return act(a, ctx, step)
	})
}

// limitOf returns the time limit of a step. One that the step states itself is never raised.
func (s *Servers) limitOf(step model.Step) time.Duration {
	if step.Wait > 0 {
		return step.Limit()
	}
	return max(step.Limit(), s.cfg.MinTimeout.D())
}

// as is forStep for an operation that is not part of a plan.
func (s *Servers) as(ctx context.Context, op string, addr topology.Addr,
	act func(context.Context, *actor) error) error {
	return s.forStep(ctx, model.Step{Kind: model.StepKind(op), Target: addr}, act)
}

// forStep connects to the target of a step and calls act. It ends with Close.
func (s *Servers) forStep(ctx context.Context, step model.Step,
	act func(context.Context, *actor) error) (err error) {
	op, addr := string(step.Kind), step.Target
	if s.ctx.Err() != nil {
		return &Error{Op: op, Addr: addr, Err: errors.New("the sidecar is shutting down")}
	}
	s.acts.Add(1)
	defer s.acts.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	a := &actor{op: op, addr: addr, cfg: s.cfg.Current(), confirm: s.Confirm,
		lost: &s.lost, blocksWrites: step.BlocksWrites, limits: step.Limits,
		upstream: *cmp.Or(step.Upstream, &model.UpstreamPlan{}),
		record:   step.Announce, suspended: step.UndoList.Earlier(model.SuspendedSettings).Suspended,
		refusals: &s.refusals, closed: &s.closed, memory: s.memoryOf(addr), log: s.log.With("act", op, "server", string(addr))}
	mayLock, end := s.borrow(ctx, a)
	defer end()
	if mayLock {
		report := s.cfg.Results.Begin(addr, step.Limits.RoundTrip)
		defer func() {
			if err != nil {
				a.result = session.StepResult{}
			}
			report(a.result)
		}()
	} else {
		defer s.cfg.Results.Forget(addr)
	}
	if a.session == nil {
		if err := a.connect(ctx); err != nil {
			return a.fail(sqltext.Statement{}, err)
		}
	}
	defer func() { s.finishStep(a, mayLock && err == nil && ctx.Err() == nil) }()
	if err := s.admit(a); err != nil {
		return err
	}
	endsWaits := step.Kind == model.ReleaseCommits || (step.Kind == model.SetSemiSync && step.Limits.LowersWait)
	if !endsWaits && op != opLock { // a lost statement may be among the waiting commits
		if err := a.endLostStatements(ctx); err != nil {
			return err
		}
	}
	if mayLock && !a.session.HasLock {
		if _, err := s.tryLock(ctx, a); err != nil && client.ErrorNumber(err) == 0 {
			return err
		}
	}
	defer a.cleanUp(ctx)
	return act(ctx, a)
}

// finishStep closes the session of a step. After one of lockedSteps has succeeded, it keeps a
// session that has the lock.
func (s *Servers) finishStep(a *actor, isHeldStep bool) {
	if !isHeldStep || !a.canReuseSession() {
		a.session.Close()
		return
	}
	a.session.Answers = nil
	s.held.put(a.addr, a.session)
}

// admit verifies the ID of the server, because its address may belong to another server since the
// decision. Examine may read any server.
func (s *Servers) admit(a *actor) error {
	if s.CheckIdentity == nil || a.op == opExamine {
		return nil
	}
	if err := s.CheckIdentity(a.addr, a.session.ServerID); err != nil {
		return a.failed("%w", otherServerError{err})
	}
	return nil
}

// otherServerError reports that the server at an address is not the recorded one.
type otherServerError struct{ error }

func (e otherServerError) Unwrap() error { return e.error }

// actor executes one step on one server. It has many methods because the steps of most acts are
// parts of others, and all of them use the same session, permission and log.
type actor struct {
	op           string
	addr         topology.Addr
	cfg          *session.Config
	log          *slog.Logger
	confirm      func(context.Context) error
	session      *session.Session
	lost         *lostStatements
	isStep       bool                     // the step is a step of a plan
	hasLost      bool                     // a statement was not answered
	record       func(model.Change) error // nil outside of a step
	suspended    model.Suspended
	refusals     *sync.Map
	closed       *sync.Map
	memory       *setupMemory
	blocksWrites bool // writes wait for the server, so it may end sessions
	planned      bool // the step is part of a planned change, so commits may finish
	limits       model.Limits
	upstream     model.UpstreamPlan
	confirmed    confirmedCommits
	isIdle       bool                // no transaction was open when the proxies had paused
	enableAcks   sqltext.Statement   // has to be executed if the server does not become read-only
	restart      sqltext.Statement   // starts the replication that the step has stopped for a setting
	queued       []sqltext.Statement // for the next request
	result       session.StepResult  // the last reading, unless the step has changed something since
}

// actSession makes a step independent of the server's defaults for new sessions: literals have the
// meaning that Quote assumes, and statements commit. With binlog_format=STATEMENT, InnoDB rejects
// writes below REPEATABLE READ, including SET GLOBAL gtid_slave_pos.
const actSession = "SET SESSION sql_mode='', autocommit=1, completion_type=0, sql_safe_updates=0 /*M! ," +
	" max_statement_time=0 */;SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"

// prepareForSteps executes actSession and reads the ID of the server, in one round trip.
func prepareForSteps(ctx context.Context, s *session.Session) error {
	res, err := s.QueryOne(ctx, actSession+";"+s.Dialect.Texts().ServerID)
	s.Identify(res.First()["id"])
	return err
}

// crowdedRetry is the time between attempts to connect to a server without free connections.
const crowdedRetry = 20 * time.Millisecond

// connect logs in. If the server has no free connection, it tries again until ctx ends: that is
// often the case for a server that has to become read-only.
func (a *actor) connect(ctx context.Context) (err error) {
	a.session, err = a.open(ctx, nil)
	return err
}

// open is connect for a new session. A [watchFunc] passes its channel, so that the attempts end
// when the request has its answer: the step itself may use the last connection of the server.
func (a *actor) open(ctx context.Context, done <-chan error) (*session.Session, error) {
	for {
		s, err := session.Dial(ctx, a.addr, a.cfg)
		if err == nil {
			if err = prepareForSteps(ctx, s); err == nil {
				return s, nil
			}
			s.Close()
		}
		if n := client.ErrorNumber(err); n != client.TooManyConnections && n != client.TooManyUserConnections {
			return nil, err
		}
		if isAnswered := len(done) > 0; isAnswered || !async.Sleep(ctx, crowdedRetry) {
			return nil, err
		}
	}
}

// allowed returns an error if the step may not continue.
func (a *actor) allowed(ctx context.Context) error {
	if a.confirm == nil {
		return nil
	}
	if err := a.confirm(ctx); err != nil {
		return fmt.Errorf("not sent: %w", err)
	}
	return nil
}

// mayReceivePasswords reports whether the server may receive passwords in statements.
func (a *actor) mayReceivePasswords() bool {
	return a.session.Verified() || a.cfg.IsListed(a.addr)
}

// errPasswordNeeded is returned if a step needs a password that the server must not receive.
var errPasswordNeeded = errors.New("this operation sends a password to the server, but that server or its key is not " +
	"trusted; run `remora server add` for it on a voter, or add it to `discovery.allow` on each voter")

// fail converts err to an Error. It returns nil for nil.
func (a *actor) fail(st sqltext.Statement, err error) error {
	if err == nil {
		return nil
	}
	number := client.ErrorNumber(err)
	if number != 0 && st.Redacted != st.SQL && (number == client.SyntaxError || a.quotesPassword(err.Error())) {
		err = fmt.Errorf("error %d (the message is omitted because it may contain a password)", number)
	}
	if client.LacksPrivilege(err) {
		err = &model.FinalError{Err: err, Solution: "grant the privileges that `remora doctor` lists"}
	}
	return &Error{Op: a.op, Addr: a.addr, Statement: st.Redacted, ServerAnswered: number != 0, Err: err}
}

// quotesPassword reports whether a text from the server contains a password.
func (a *actor) quotesPassword(text string) bool {
	for _, password := range []string{a.cfg.Password, a.cfg.ReplicationPassword,
		cmp.Or(a.cfg.Upstream, a.cfg).Password} {
		quoted := sqltext.Quote(password)
		if password != "" && (strings.Contains(text, password) || strings.Contains(text, quoted[1:len(quoted)-1])) {
			return true
		}
	}
	return false
}

// finalError returns an Error that remains until somebody applies the solution.
func (a *actor) finalError(solution, format string, args ...any) error {
	return a.failed("%w", &model.FinalError{Err: fmt.Errorf(format, args...), Solution: solution})
}

// failed returns an Error about a state or an answer of the server.
func (a *actor) failed(format string, args ...any) error {
	return &Error{Op: a.op, Addr: a.addr, ServerAnswered: true, Err: fmt.Errorf(format, args...)}
}

// canReuseSession requires a step that has succeeded. After a failed login there is no session.
func (a *actor) canReuseSession() bool {
	return a.session.HasLock && !a.session.IsAltered && !a.hasLost && len(a.session.Denied) == 0
}
