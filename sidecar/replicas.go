package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

func validateMoves(list []model.Move) error {
	if len(list) == 0 || len(list) > model.MaxMoves {
		return fmt.Errorf("expected 1 to %d moves", model.MaxMoves)
	}
	return cmp.Or(xslices.Map(list, model.Move.Validate)...)
}

// refuseDetach refuses to detach a replica that Remora could not attach again.
func (s *Sidecar) refuseDetach(cluster string, list []model.Move) error {
	for _, m := range list {
		if missing := s.neededToAttach(cluster, m.Server); m.Action == model.MoveDetach && missing != "" {
			return api.Refusef("cannot detach %s, because Remora would not be able to reattach it. Run `remora replica stop` "+
				"instead. To allow detaching, %s in each voter's configuration file and run `remora config reload`",
				m.Server, missing)
		}
	}
	return nil
}

// neededToAttach describes what an operator must configure before Remora can give a server the
// replication account; empty: nothing.
func (s *Sidecar) neededToAttach(cluster string, a topology.Addr) string {
	switch cfg := s.cfg.Current(); {
	case cfg.MySQL.For(s.Specs().Clusters[cluster].Account).ReplicationUser == "":
		return "set mysql.replication_user"
	case !cfg.Lists(a):
		return "add the server to discovery.allow"
	}
	return ""
}

// SetProperties changes the tags or the promotion rule of a server.
func (s *Sidecar) SetProperties(ctx context.Context, cluster string, r api.PropertiesRequest) error {
	var invalid error
	switch {
	case r.Server == "":
		invalid = errors.New("the server (host:port) is missing")
	case r.Promotion != "" && !slices.Contains(policy.Promotions, r.Promotion):
		invalid = fmt.Errorf("invalid promotion rule %.20q; the valid rules are "+
			"%s", r.Promotion, phrase.List(policy.Promotions))
	case r.For < 0 || (r.For > 0 && r.Promotion == ""):
		invalid = errors.New("`for` must be positive, and requires a promotion rule")
	}
	for name, value := range r.Tags {
		invalid = cmp.Or(invalid, policy.ValidateTag(name, value))
	}
	for _, name := range r.Untag {
		invalid = cmp.Or(invalid, policy.ValidateTag(name, ""))
	}
	if invalid != nil {
		return fmt.Errorf("%w: %w", api.ErrBadInput, invalid)
	}
	now := s.fleetTime()
	return s.submit(ctx, cluster, ledger.Command{At: now, By: r.By, SetProperties: &ledger.SetProperties{Cluster: cluster,
		Server: r.Server, Tags: r.Tags, Untag: r.Untag, Promotion: r.Promotion, PromotionUntil: now.Add(r.For.D())}})
}

// describeProperties adds to the status of a server what the policy and the ledger say about it.
func describeProperties(is *api.ServerStatus, p *policy.Policy, cl *ledger.Cluster, now time.Time) {
	server, stored := p.Server(is.Addr), cl.PropertiesOf(is.Addr)
	is.DataCenter, is.Region, is.Alias, is.Tags = server.DataCenter, server.Region, server.Alias, stored.Tags
	if server.Promotion != policy.Neutral {
		is.Promotion = server.Promotion
	}
	if stored.PromotionUntil.After(now) && stored.Promotion == server.Promotion {
		is.PromotionUntil = stored.PromotionUntil
	}
	if m := cl.Records.Of(is.Addr).Manual; m.IsHold() {
		is.Hold = m.Action
	}
}

// ClusterOf returns the cluster of a server; empty if it is unknown.
func (s *Sidecar) ClusterOf(a topology.Addr) string { return s.observer.ClusterOf(a) }

// RouteOf returns the route of a server's cluster, for the health checks of load balancers. It
// returns an error unless the leader or the servers have just confirmed the route.
func (s *Sidecar) RouteOf(a topology.Addr) (topology.Route, error) {
	cluster, state := s.ClusterOf(a), s.ports.Consensus.State()
	route := state.Clusters[cluster].Desired()
	if _, isCurrent := s.lease.LedgerIsCurrent(state.Index); isCurrent && s.lease.Left() > 0 {
		return route, nil
	}
	if confirmed, left := s.lease.Confirmed(cluster); left > 0 && confirmed.Epoch >= route.Epoch {
		return confirmed, nil
	}
	return topology.Route{}, errors.New("neither a leader nor the database servers have confirmed the route")
}
