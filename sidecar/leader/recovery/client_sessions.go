package recovery

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// AskClients limits the time for questions about client sessions.
const AskClients = 3 * time.Second

// Clients are the sessions that a switchover would affect.
type Clients struct {
	// Disconnects are those that a proxy cannot move, and Transactions those with a long transaction
	// or advisory lock.
	Disconnects  []diagnostics.PinnedSessions
	Transactions []string
	// Stateless says which users could pass without a disconnect.
	Stateless []string
}

// ClientsOf reads them. A server or proxy that does not answer in time counts as a transaction, so
// that one slow answer does not end a wait. Silent proxies and those of agents are not asked.
func (p *Preparer) ClientsOf(ctx context.Context, s *topology.Snapshot) Clients {
	var transactions []string
	ctx, cancel := context.WithTimeout(ctx, AskClients)
	defer cancel()
	primary := s.Route.Writer
	var asking sync.WaitGroup
	if p.Tester != nil {
		asking.Go(func() {
			var err error
			if transactions, err = p.Tester.LongTransactions(ctx, primary); err != nil {
				p.Log.Warn("open transactions not read", "server", primary, "error", err)
				transactions = []string{fmt.Sprintf("a possible transaction on %s (Remora could not check)", primary)}
			}
		})
	}
	proxies := xslices.Filter(s.Proxies, func(x topology.Proxy) bool {
		return !x.Agent && !x.Silent && x.Mode == topology.Open
	})
	lists, errs := make([][]diagnostics.PinnedSessions, len(proxies)), make([]error, len(proxies))
	for i, x := range proxies {
		asking.Go(func() { lists[i], errs[i] = p.NodeClient(x.Node).PinnedSessions(ctx) })
	}
	asking.Wait()
	for i, x := range proxies {
		if errs[i] != nil {
			p.Log.Warn("proxy sessions not read", "node", x.Node, "error", errs[i])
			transactions = append(transactions,
				fmt.Sprintf("a possible advisory lock held through ProxySQL on %s (Remora could not check)", x.Node))
		}
	}
	groups := p.Raft.State().Spec(p.Cluster).Hostgroups
	pinned := xslices.Filter(slices.Concat(lists...), func(s diagnostics.PinnedSessions) bool {
		return s.Reason != "" && (s.Hostgroup == groups.Writer || (s.Hostgroup == groups.Reader && s.Server == primary))
	})
	var programs diagnostics.StoredPrograms
	if slices.ContainsFunc(pinned, func(s diagnostics.PinnedSessions) bool { return s.MayGain || s.MayBeReleased }) {
		programs = p.storedPrograms(ctx, primary)
	}
	if !programs.ForbidRelease() {
		pinned = slices.DeleteFunc(pinned, func(s diagnostics.PinnedSessions) bool { return s.MayBeReleased })
	}
	for n, s := range pinned {
		pinned[n].Reason += phrase.When(s.MayBeReleased, "; its declaration has no effect on that, because a stored program "+
			"or view may not be stateless")
	}
	c := Clients{Disconnects: diagnostics.MergeSessions(pinned), Transactions: transactions}
	for _, s := range c.Disconnects {
		switch { // the work under a lock would continue on another connection without it
		case s.HasLock:
			c.Transactions = append(c.Transactions, "the advisory lock of "+s.String())
		case s.IsHidden:
			c.Transactions = append(c.Transactions, "a possible advisory lock of "+s.String())
		}
	}
	if slices.ContainsFunc(pinned, func(s diagnostics.PinnedSessions) bool { return s.MayGain }) {
		pinned = append(pinned, xslices.Filter(slices.Concat(lists...), diagnostics.PinnedSessions.IsEvidence)...)
		c.Stateless = append(diagnostics.StatelessAdvice(pinned, programs, time.Now()), diagnostics.StatelessMeaning)
	}
	return c
}

// DirectUsers returns the users that have sessions on the primary, and that no proxy has for this
// cluster. A switchover ends these sessions.
func (p *Preparer) DirectUsers(ctx context.Context, s *topology.Snapshot) []string {
	if p.Tester == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, AskClients)
	defer cancel()
	users, _ := p.Tester.SessionUsers(ctx, s.Route.Writer) // ClientsOf reports sessions that cannot be read
	return slices.DeleteFunc(users, func(user string) bool {
		return slices.ContainsFunc(s.Proxies, func(x topology.Proxy) bool { return slices.Contains(x.Users, user) })
	})
}
