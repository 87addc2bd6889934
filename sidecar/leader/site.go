package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/standby"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/sample"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

const (
	// sitePoll is the time between two readings of the upstream, and between two reports to the other
	// site. switchPoll applies to the readings of both sites while clients may wait for a switch.
	sitePoll, switchPoll = 500 * time.Millisecond, 20 * time.Millisecond
	// siteTimeout limits one reading or report, including its login.
	siteTimeout = 2 * time.Second
	// refusedLoginPause is the time between two readings of a server that refuses the login. A server
	// blocks accounts and hosts after many failed logins.
	refusedLoginPause = 8 * time.Second
)

// site watches the upstream and the other site of a cluster, and executes the decisions of package
// standby. One goroutine makes them, so the record never changes while one of its steps runs.
type site struct {
	*Controller
	once sync.Once
	news async.Signal // a reading or a report has arrived
	// isOutdated is true if the other site has announced a new report.
	isOutdated atomic.Bool

	samples *sample.Sampler[topology.Addr, upstreamState]

	mu    sync.Mutex
	known model.Upstream // without the configuration and the readings
}

// upstreamState is what a server of the upstream has answered.
type upstreamState struct {
	readOnly       bool
	executed       gtid.Set
	unchangedSince time.Time
	followsError   bool // the reading before has failed
}

func newSite(ctl *Controller) *site {
	s := &site{Controller: ctl}
	s.samples = sample.New(sample.Source[topology.Addr, upstreamState]{
		Limit: siteTimeout,
		Every: func(last sample.Sample[upstreamState]) time.Duration {
			if ctl.adapters.Upstream.IsRefusedLogin(last.Err) {
				return refusedLoginPause
			}
			return 0 // each round of [site.watch]
		},
		Merge: func(last, next upstreamState) upstreamState {
			isSame := last.readOnly == next.readOnly && last.executed.Equal(next.executed)
			if isSame && !next.followsError && !last.unchangedSince.IsZero() {
				next.unchangedSince = last.unchangedSince
			}
			return next
		},
		Stored: func(topology.Addr, sample.Sample[upstreamState]) { s.news.Notify() },
	})
	return s
}

// facts adds to an input what this leader knows about the upstream.
func (s *site) facts(c *model.Input) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.Upstream = c.Upstream.Upstream
	c.Upstream = s.known
	c.Upstream.Readings = s.readings()
}

func (s *site) note(change func(*model.Upstream)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.known)
}

// startIfNeeded starts the goroutines, which end with ctx, if the cluster has an upstream or a
// channel from one.
func (s *site) startIfNeeded(ctx context.Context, c *assess.Cluster) {
	if s.adapters.Upstream == nil || (!c.Upstream.IsSet() && c.Primary.UpstreamChannel() == nil) {
		return
	}
	s.once.Do(func() {
		s.background.Go(func() { s.decide(ctx) })
		s.background.Go(func() { s.watch(ctx) })
		s.background.Go(func() { s.ask(ctx) })
	})
}

func (s *site) decide(ctx context.Context) {
	examined, stopExamined := s.Examined.Watch()
	defer stopExamined()
	news, stopNews := s.news.Watch()
	defer stopNews()
	var prepared uint64 // the last generation for which the proxies were prepared
	for ctx.Err() == nil {
		c, limit := s.assessed(), sitePoll
		if standby.IsEndingForwarding(c) && prepared != c.Site.Generation {
			prepared = c.Site.Generation
			s.background.Go(func() { s.preparer.PrepareProxies(ctx) })
		}
		step, _ := standby.NextStep(c)
		switch next := standby.Next(c); {
		case next != nil:
			if s.record(ctx, c, next) {
				continue
			}
		case step == nil:
			s.runner.Attempts.Forget(model.OwnerSite)
			if standby.IsChanging(c) && c.Site.State == model.SiteStandby {
				s.executor.Read(ctx, assess.Addrs(xslices.Filter(c.Servers, (*assess.Server).Fresh))...)
				limit = switchPoll
				if standby.Next(s.assessed()) != nil {
					continue
				}
			}
		case standby.IsDue(c, *step) && s.handoverReason() == nil:
			if s.runNextStep(ctx) {
				continue
			}
		}
		async.Await(ctx, examined, news, limit)
	}
}

// record commits the next record. A seal needs new readings, after this leader has taken over all
// servers: a statement of a former leader could make one writable.
func (s *site) record(ctx context.Context, c *assess.Cluster, next *model.Site) bool {
	if next.State == model.SiteSealed && c.Site.State != next.State {
		var unread topology.Addr
		c, unread = s.readAll(ctx, nil)
		if unread != "" || s.sessions.MayRunOldBatch(c.PrimaryAddr) {
			return false
		}
		next = standby.Next(c)
		if next == nil {
			return false
		}
	}
	if !s.commit(ctx, "state of the site not recorded", ledger.Command{SetSite: &ledger.SetSite{Cluster: s.cluster,
		Site: *next}}) {
		return false
	}
	if next.State != c.Site.State {
		s.Log.Info("site state changed", "state", next.State, "generation", next.Generation, "why", next.Message)
		s.runner.Attempts.Forget(model.OwnerSite)
	}
	s.news.Notify()
	return true
}

// runNextStep plans a step again with new readings, executes it, and records the attempt. It
// returns whether the step has succeeded.
func (s *site) runNextStep(ctx context.Context) bool {
	c, unread := s.readAll(ctx, nil)
	step, no := standby.NextStep(c)
	if step == nil {
		return false
	}
	attempt := model.StepResult{Step: *step}
	switch {
	case no != nil:
		attempt.Error = fmt.Sprintf("Remora does not %s, because %s", step, no)
	case unread == c.PrimaryAddr:
		attempt.Error = fmt.Sprintf("%q has failed: %s", step, notRead(unread).Message)
	default:
		res, err := s.operations.runStep(ctx, "", *step, c.PrimaryAddr)
		s.Log.Info("site step ended", "step", step.String(), "why", step.Reason, "took", res.Took, "error", res.Error)
		if err != nil {
			attempt.Error = fmt.Sprintf("%q has failed: %s", step, topology.ErrorText(err))
		}
	}
	attempt.Started = time.Now()
	s.runner.Attempts.Note(model.OwnerSite, attempt, nil)
	s.wake()
	return attempt.Error == ""
}

// watch samples the servers of the upstream, and measures the lag.
func (s *site) watch(ctx context.Context) {
	defer s.adapters.Upstream.CloseUpstreamSessions()
	defer s.samples.Wait()
	var lag standby.Lag
	for ctx.Err() == nil {
		c, wait := s.assessed(), sitePoll
		behind := lag.Note(c)
		s.note(func(u *model.Upstream) { u.UpstreamLag = behind })
		if standby.IsChanging(c) {
			wait /= 5
		}
		wanted := c.Upstream.Addresses
		if c.Site.State == model.SiteActive && !c.FollowsUpstream() {
			wanted = nil
		}
		s.samples.Forget(func(a topology.Addr) bool { return !slices.Contains(wanted, a) })
		for _, a := range wanted {
			s.samples.Refresh(ctx, a, "", func(ctx context.Context) (r upstreamState, err error) {
				r.unchangedSince = time.Now()
				r.readOnly, r.executed, err = s.adapters.Upstream.ReadUpstream(ctx, a)
				r.followsError = s.samples.Last(a).Err != nil
				return r, err
			})
		}
		s.adapters.Upstream.CloseUpstreamSessions(wanted...)
		async.Sleep(ctx, wait)
	}
}

// readings returns the samples of the upstream. After an error, the last transactions stay known.
func (s *site) readings() (list []model.UpstreamReading) {
	for a, last := range s.samples.All() {
		r := model.UpstreamReading{Addr: a, At: last.At, UnchangedSince: last.At, Executed: last.Value.executed}
		if last.Err != nil {
			r.Error = topology.ErrorText(last.Err)
		} else {
			r.ReadOnly, r.UnchangedSince = last.Value.readOnly, last.Value.unchangedSince
		}
		list = append(list, r)
	}
	slices.SortFunc(list, func(x, y model.UpstreamReading) int { return cmp.Compare(x.Addr, y.Addr) })
	return list
}

// ask fetches the report of the other site: regularly, and at once after a change at either site.
// Only a reply counts, because its certificate shows who has sent it.
func (s *site) ask(ctx context.Context) {
	examined, stopExamined := s.Examined.Watch()
	defer stopExamined()
	news, stopNews := s.news.Watch()
	defer stopNews()
	var last model.SiteReport
	var lastAt time.Time
	var refusal error // the last answer, if it has rejected the token
	for ; ctx.Err() == nil; async.Await(ctx, examined, news, sitePoll) {
		c := s.assessed()
		if c.Upstream.Site == "" || s.Ports.AskSite == nil {
			continue
		}
		now := standby.Report(c)
		hasNews := now.Version != last.Version || now.IsOpen != last.IsOpen || now.Primary != last.Primary
		if !s.isOutdated.Swap(false) && !hasNews && time.Since(lastAt) < sitePoll {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, siteTimeout)
		reply, err := s.Ports.AskSite(bounded, c.Upstream.Site, s.cluster, hasNews)
		cancel()
		last, lastAt = now, time.Now()
		if err == nil {
			err = reply.Validate(c.Upstream.Upstream)
		}
		switch {
		case err == nil:
			refusal = nil
		case errors.Is(err, api.ErrUnauthorized):
			refusal, err = err, errors.New("its fleet rejects the token of this site")
		case refusal != nil: // a fleet delays its answers to a rejected token
			err = fmt.Errorf("its last answer rejected the token of this site, and now: %w", err)
		}
		s.hear(&reply, err)
		if c.PrimaryAddr == "" { // the first route waits for this
			s.wake()
		}
	}
}

// hear stores a report of the other site, unless a former leader there has sent an older one.
func (s *site) hear(r *model.SiteReport, err error) {
	isNew := false
	s.note(func(u *model.Upstream) {
		u.ReportError = ""
		if err != nil {
			u.ReportError = phrase.Clip(topology.ErrorText(err), 300)
		} else if u.Report == nil || r.Version >= u.Report.Version || time.Since(u.HeardAt) > siteTimeout {
			isNew = !reflect.DeepEqual(u.Report, r)
			u.Report, u.HeardAt = r, time.Now()
		}
	})
	if isNew {
		s.news.Notify()
	}
}

// SiteReport returns what the other site must know. With hasNews, this site asks that one too.
func (ctl *Controller) SiteReport(hasNews bool) (model.SiteReport, error) {
	if hasNews {
		ctl.site.isOutdated.Store(true)
		ctl.site.news.Notify()
	}
	c := ctl.assessed()
	r := standby.Report(c)
	if r.State == "" || r.Primary == "" {
		return model.SiteReport{}, api.Refusef("cluster %s has no primary yet", ctl.cluster)
	}
	if no := operation.RefuseActivation(c); no != nil && r.State == model.SiteStandby {
		r.Obstacle = phrase.Clip(no.Message, 300)
	}
	return r, nil
}

// plan checks an operation of the site. Before a switch, it prepares the proxies as for a
// switchover, and checks again.
func (s *site) plan(ctx context.Context, c *assess.Cluster, r *api.OperationRequest) (model.Operation,
	*model.Site, *model.Refusal) {
	op, next, no := s.planWhenReady(ctx, c, r)
	if no != nil || r.DryRun || r.Kind != model.SiteSwitch {
		return op, &next, no
	}
	s.preparer.PrepareProxies(ctx)
	if next.State == model.SitePausing {
		s.preparer.AwaitEndOfLongTransactions(ctx, &model.Intent{Kind: model.KindSwitchover, From: c.PrimaryAddr})
	}
	op, next, no = s.planWhenReady(ctx, s.assessed(), r)
	return op, &next, no
}

// planWhenReady waits like [recovery.Preparer.AwaitReady]. The proxies of both sites are behind for
// a moment after each change of their readers.
func (s *site) planWhenReady(ctx context.Context, c *assess.Cluster, r *api.OperationRequest) (model.Operation,
	model.Site, *model.Refusal) {
	for began := time.Now(); ; c = s.assessed() {
		op, next, no := operation.PlanSite(c, r.Order, r.Force, s.operations.now())
		if no == nil || r.Kind != model.SiteSwitch {
			return op, next, no
		}
		other := c.OtherSite()
		mayPass := no.Rule == model.RuleProxies || (other != nil && other.Obstacle != "")
		if !mayPass || time.Since(began) > recovery.MaxBehind || !async.Sleep(ctx, recovery.BehindPoll) {
			return op, next, no
		}
	}
}
