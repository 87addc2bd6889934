package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
)

func (s *Handlers) serverRoutes() []server.Route {
	return []server.Route{
		server.Command(api.ConfirmData, s.ConfirmData),
		server.Command(api.SetDowntime, s.Downtime),
		server.Command(api.SetProperties, s.SetProperties),
		server.Command(api.DistrustServer, s.Distrust),
	}
}

// ConfirmData ends the doubts about a server.
func (s *Handlers) ConfirmData(ctx context.Context, cluster string, r api.ConfirmDataRequest) error {
	if r.Server == "" {
		return fmt.Errorf("%w: the request must specify a server (host:port)", api.ErrBadInput)
	}
	ctl, err := s.Controller(cluster)
	if err != nil {
		return err
	}
	addr, err := ctl.PrepareConfirmation(ctx, r.Server)
	if err != nil {
		return err
	}
	return s.submit(ctx, cluster, ledger.Command{By: r.By, ConfirmData: &ledger.ConfirmData{Cluster: cluster, Server: addr}})
}

// Downtime starts a downtime, or ends it if r.For is not positive.
func (s *Handlers) Downtime(ctx context.Context, cluster string, r api.DowntimeRequest) error {
	if r.Server == "" {
		return fmt.Errorf("%w: specify the server (host:port) for the downtime", api.ErrBadInput)
	}
	if r.For <= 0 {
		return s.submit(ctx, cluster, ledger.Command{By: r.By, EndDowntime: &ledger.EndDowntime{Cluster: cluster,
			Server: r.Server}})
	}
	now := s.FleetTime()
	return s.submit(ctx, cluster, ledger.Command{At: now, SetDowntime: &ledger.SetDowntime{Cluster: cluster,
		Downtime: model.Downtime{
			Server: r.Server, Until: now.Add(r.For.D()), Reason: r.Reason, By: r.By,
		}}})
}

// Forget removes a server from the known ones. Remora discovers it again if a source or a
// replica still reports it.
func (s *Handlers) Forget(ctx context.Context, cluster string, addr topology.Addr) error {
	if ctl, err := s.Controller(cluster); err == nil {
		ctl.AwaitEndOfReads(ctx, addr)
	}
	return s.submit(ctx, cluster, ledger.Command{Forget: &ledger.Forget{Cluster: cluster, Addr: addr}})
}

// SetProperties changes the tags or the promotion rule of a server.
func (s *Handlers) SetProperties(ctx context.Context, cluster string, r api.PropertiesRequest) error {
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
	now := s.FleetTime()
	return s.submit(ctx, cluster, ledger.Command{At: now, By: r.By, SetProperties: &ledger.SetProperties{Cluster: cluster,
		Server: r.Server, Tags: r.Tags, Untag: r.Untag, Promotion: r.Promotion, PromotionUntil: now.Add(r.For.D())}})
}

// Distrust removes a trusted server, or one of its keys.
func (s *Handlers) Distrust(ctx context.Context, _ string, r api.DistrustRequest) error {
	if r.Server == "" {
		return fmt.Errorf("%w: the request must specify a server (host:port)", api.ErrBadInput)
	}
	return s.commit(ctx, "end the trust in "+string(r.Server),
		ledger.Command{By: r.By, Distrust: &ledger.Distrust{Server: r.Server, Fingerprint: r.Fingerprint}})
}
