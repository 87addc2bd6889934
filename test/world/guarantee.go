package world

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// The kinds of faults that test the guarantee of a recovery.
const (
	Stranger FaultKind = "attach a semi-sync stranger to"
	// Ignore sets `ignore: true` for a server as soon as the status advises that.
	Ignore FaultKind = "accept the loss of"
	// ForceFailover and ForceSwitchover promote a server in spite of its downtime.
	ForceFailover   FaultKind = "force a failover to"
	ForceSwitchover FaultKind = "force a switchover to"
)

// NewGuaranteeSchedule generates a schedule in which semi-sync is weakened, a stranger
// acknowledges, or an operator accepts one risk. Half of them have a further random fault.
func NewGuaranteeSchedule(seed uint64, isMySQL bool) Schedule {
	r := draws(seed, 41)
	s := Schedule{Seed: seed, Servers: pick(r, 3, 3, 4), SemiSync: true, Syncs: true}
	s.setFlavor(isMySQL)
	d := drawer{r: r, s: &s}
	s.Faults = pick(r, d.weakenedSemiSync, d.leavingStranger, d.ignoredAcknowledger, d.forcedRule)()
	if r.IntN(2) == 0 {
		f := pick(r, Fault{Kind: Kill, Who: []string{"leader"}}, Fault{Kind: FreezeNode, Who: []string{"leader"}},
			Fault{Kind: Crash, Who: []string{d.server(false)}}, Fault{Kind: Lag, Who: []string{d.server(false)}})
		f.At, f.For = d.between(5*time.Second, faultsUntil), d.between(time.Second, 4*time.Second)
		s.Faults = append(s.Faults, f)
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return int(a.At - b.At) })
	return s
}

// weakenedSemiSync lets the primary confirm commits alone, and then fail.
func (d *drawer) weakenedSemiSync() []Fault {
	d.s.Degrades = d.r.IntN(2) == 0
	if !d.s.Degrades {
		d.s.AckTimeout = pick(d.r, time.Second/10, time.Second, 3*time.Second)
	}
	crash := d.between(3*time.Second, 9*time.Second)
	cut := max(faultsFrom, crash-d.between(0, pick(d.r, time.Second/2, 7*time.Second)))
	return []Fault{{At: cut, For: crash - cut, Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()},
		{At: crash, For: healed - crash, Kind: Crash, Who: []string{"a"}}}
}

// leavingStranger lets a stranger acknowledge alone. It leaves shortly before the primary fails.
func (d *drawer) leavingStranger() []Fault {
	cut := d.between(4*time.Second, 5*time.Second)
	leaves := cut + d.between(time.Second/10, time.Second/2)
	crash := leaves + d.between(0, 2*time.Second)
	return []Fault{{At: faultsFrom, For: leaves - faultsFrom, Kind: Stranger, Who: []string{"a"}},
		{At: cut, For: crash - cut, Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()},
		{At: crash, For: healed - crash, Kind: Crash, Who: []string{"a"}}}
}

// ignoredAcknowledger lets only b acknowledge. It fails while the failover waits for its applier.
func (d *drawer) ignoredAcknowledger() []Fault {
	const cut, end = 3 * time.Second, 20 * time.Second
	crash := d.between(4*time.Second, 5*time.Second)
	second := crash + d.between(time.Second, 4*time.Second)
	return []Fault{{At: cut, For: crash - cut, Kind: Partition, Who: []string{"a"}, OtherSide: d.replicas()[1:]},
		{At: cut, For: second - cut, Kind: Lag, Who: []string{"b"}},
		{At: crash, For: end - crash, Kind: Crash, Who: []string{"a"}},
		{At: second, For: end - second, Kind: Crash, Who: []string{"b"}},
		{At: second, For: end - second, Kind: Ignore, Who: []string{"b"}}}
}

// forcedRule waives only the downtime of b. Another server fails while b applies its relay log.
func (d *drawer) forcedRule() []Fault {
	const end = 20 * time.Second
	at := d.between(6*time.Second, 7*time.Second)
	second := at + d.between(0, 2*time.Second)
	if d.r.IntN(3) == 0 {
		return []Fault{{At: at, For: end - at, Kind: ForceSwitchover, Who: []string{"b"}},
			{At: at + d.between(0, time.Second/10), For: 6 * time.Second, Kind: Crash, Who: []string{d.server(true)}}}
	}
	d.s.Manual = true
	crash := at - d.between(2*time.Second, 3*time.Second)
	return []Fault{{At: faultsFrom, For: second + 2*time.Second, Kind: Lag, Who: d.replicas()},
		{At: crash, For: end - crash, Kind: Crash, Who: []string{"a"}},
		{At: at, For: end - at, Kind: ForceFailover, Who: []string{"b"}},
		{At: second, For: end - second, Kind: Crash, Who: []string{"c"}}}
}

func (s *server) attachStranger() (end func()) {
	set := func(isAttached bool) {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.hasStranger = isAttached && s.up
	}
	set(true)
	return func() { set(false) }
}

// endWaitLater lets a stranger acknowledge a commit, or the timeout confirm it. The caller holds
// the mutex.
func (s *server) endWaitLater(t *txn) {
	after := func(d time.Duration, end func()) {
		time.AfterFunc(d, func() {
			s.w.mu.Lock()
			defer s.w.mu.Unlock()
			if s.commits[t] != nil {
				end()
			}
		})
	}
	if s.hasStranger {
		after(time.Millisecond, func() { s.acknowledge(t, "stranger") })
	}
	if limit := s.w.options.AckTimeout; limit > 0 {
		after(limit, func() { s.hasTimedOut = true; s.confirmWaiting() })
	}
}

// confirmWaiting reports success to all commits that wait. The caller holds the mutex.
func (s *server) confirmWaiting() {
	for t, c := range s.commits {
		delete(s.commits, t)
		close(c.done)
	}
}

// ignoreAsAdvised is an operator who ignores a server if a recovery advises that, until the end.
func (w *World) ignoreAsAdvised(s *server) (end func()) {
	ctx, cancel := context.WithCancel(w.ctx)
	w.running.Go(func() {
		for sleep(ctx, time.Second) {
			if strings.Contains(w.sentence(), "ignore: true") {
				w.mu.Lock()
				w.hasIgnored = true
				w.mu.Unlock()
				_ = w.setServerRules(policy.ServerRule{Match: string(s.addr), Ignore: true})
			}
		}
		for w.setServerRules() != nil && sleep(w.ctx, time.Second) {
			w.event("the operator tries again")
		}
	})
	return cancel
}

func (w *World) setServerRules(rules ...policy.ServerRule) error {
	return w.command("a change of policy.servers", func(ctx context.Context, p *process) error {
		specs := p.raft.State().Specs
		spec := specs.Clusters[Cluster]
		spec.Policy.Servers = rules
		res, err := p.raft.Apply(ctx, ledger.Command{ID: fmt.Sprint("rules-", time.Since(w.began)),
			Configure: &ledger.Configure{Expect: specs.Version,
				Put: map[string]policy.Cluster{Cluster: spec}}})
		if res.IsRefused() {
			return api.Refusef("%s", res.Refused)
		}
		return err
	})
}

// forceDowntime starts a downtime for a server, and then promotes it by force.
func (w *World) forceDowntime(fault FaultKind, s *server) (end func()) {
	kind := model.KindFailover
	if fault == ForceSwitchover {
		kind = model.KindSwitchover
	}
	w.running.Go(func() {
		_ = w.command("downtime", func(ctx context.Context, p *process) error {
			return p.sidecar.Downtime(ctx, Cluster, api.DowntimeRequest{Server: s.addr, For: topology.Duration(healed)})
		})
		_ = w.force(kind, s.addr, false)
	})
	return func() {}
}

// risksData reports whether a person who waives these rules must expect a loss.
func risksData(rules []string) bool {
	harmless := []string{model.RuleDowntime, model.RulePrimaryDowntime, model.RulePaused,
		model.RuleAntiFlap, model.RuleTooFewReplicas}
	return slices.ContainsFunc(rules, func(rule string) bool { return !slices.Contains(harmless, rule) })
}

// checkWaivers checks invariant 16 when a server is promoted: a recovery waives only what it has
// listed. The caller holds the mutex.
func (c *checks) checkWaivers(s *server) {
	in, confirmed := c.now.Intent, model.Waived(c.w.confirmed)
	if in == nil || in.ChosenWithoutLeader {
		return
	}
	for _, rule := range in.Waived {
		if !confirmed.Has(rule) {
			c.w.failLocked("invariant 16: %s waives %s, which nobody has confirmed", in.ID, rule)
		}
	}
	mayOpenAlone := c.w.options.Degrades || confirmed.Has(model.RuleTooFewReplicas, model.RuleDurability)
	if c.w.options.SemiSync && !s.semiSource && c.mayWrite() && !mayOpenAlone {
		c.w.failLocked("invariant 16: %s opens without semi-sync, and %s waives only %v", s.addr, in.ID, in.Waived)
	}
}

// checkUnacknowledged checks invariant 17 for the lost writes that a client saw succeed: no record
// calls one unacknowledged. The caller holds the mutex.
func (w *World) checkUnacknowledged(lost []int) {
	for _, site := range w.sites() {
		for _, r := range site.checks.now.Recoveries {
			if r.Intent.Kind != model.KindFailover || !r.Outcome.HasPromoted() {
				continue
			}
			for _, t := range w.server(r.Intent.From).log {
				if slices.Contains(lost, t.write) && w.isCalledUnacknowledged(&r, t) {
					w.failLocked("invariant 17: a client saw %s succeed, and %s says: %s", t.gtid(), r.Intent.ID, r.DescribeLoss())
					return
				}
			}
		}
	}
}

func (w *World) isCalledUnacknowledged(r *model.Recovery, t *txn) bool {
	set := gtid.MustParse(t.gtid()).Ends()
	if w.options.MySQL {
		set = mysqlSet([]*txn{t})
	}
	isListed := slices.ContainsFunc(r.Lost, func(x model.LostPart) bool { return x.IsUnacknowledged && x.Set.Contains(set) })
	isOnlyFailover := len(w.checks.now.Recoveries) == 1 && w.other == nil
	return isListed || (isOnlyFailover && r.Intent.Guarantee.Holds)
}
