package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/leader"
)

func (s *Handlers) fleetRoutes() []server.Route {
	return []server.Route{
		server.Call(api.TransferLeadership, s.TransferLeadership),
		server.Call(api.UpgradeFleet, s.Upgrade),
		server.Call(api.ApplyFix, s.ApplyFix),
		server.Action(api.SendTestEvent, s.TestWebhook),
		server.Query(api.ReloadConfig, func(context.Context, string) (api.ReloadReply, error) { return s.ReloadFile() }),
		{Endpoint: api.GetBackup.Endpoint, Handle: s.backup},
	}
}

// TransferLeadership transfers the leadership at an operator's request. If the request names no
// node, it chooses the most suitable one.
func (s *Handlers) TransferLeadership(ctx context.Context, _ string, r api.LeaderRequest) (api.LeaderReply, error) {
	t := s.Leading()
	if t == nil {
		return api.LeaderReply{}, s.FollowerError("transfer leadership")
	}
	voters := s.Ports.Consensus.State().Voters()
	if r.To != "" && !slices.Contains(voters, r.To) {
		return api.LeaderReply{}, fmt.Errorf("cannot transfer leadership: %q was %w among the voters (%s)", r.To,
			api.ErrNotFound, strings.Join(voters, ", "))
	}
	if r.To == s.Settings.Node {
		return api.LeaderReply{From: s.Settings.Node, To: s.Settings.Node}, nil
	}
	to, err := t.ChooseLeader(r)
	if err != nil {
		return api.LeaderReply{}, err
	}
	s.Log.Info("leadership transfer requested", "to", to, "by", r.By)
	bounded, cancel := context.WithTimeout(ctx, leader.HandoverTime)
	defer cancel()
	t.Recorder.Add(event.Event{Kind: event.LeaderChanged, By: r.By,
		Message: fmt.Sprintf("Transferring leadership from %s to %s.", s.Settings.Node, to)})
	t.Recorder.Flush(bounded)
	err = t.TransferTo(bounded, to, fmt.Sprintf("%s is transferring leadership to %s as requested", s.Settings.Node, to))
	// Raft gives up after one election timeout, although a slow node may still win the election.
	switch elected := s.awaitOtherLeader(bounded); {
	case elected != "" && (elected == to || r.To == ""):
		return api.LeaderReply{From: s.Settings.Node, To: elected}, nil
	case elected != "":
		err = fmt.Errorf("%s was elected instead of %s", elected, to)
	case err == nil:
		err = fmt.Errorf("%s has stepped down, but %s has not been elected yet", s.Settings.Node, to)
	}
	return api.LeaderReply{}, fmt.Errorf("%w; `remora status` shows the current leader", err)
}

// awaitOtherLeader returns the leader as soon as that is another node; empty if ctx ends first.
func (s *Handlers) awaitOtherLeader(ctx context.Context) string {
	for {
		if name := s.Ports.Consensus.Stats().Leader; name != "" && name != s.Settings.Node {
			return name
		}
		if !async.Sleep(ctx, 10*time.Millisecond) {
			return ""
		}
	}
}

// Upgrade raises the format version of the fleet.
func (s *Handlers) Upgrade(ctx context.Context, _ string, r api.UpgradeRequest) (api.UpgradeReply, error) {
	t := s.Leading()
	if t == nil {
		return api.UpgradeReply{}, s.FollowerError("upgrade the fleet")
	}
	return t.Upgrade(ctx, r)
}

// backup returns the ledger of the leader.
func (s *Handlers) backup(ctx context.Context, _ string, _ any) (any, error) {
	if s.Leading() == nil || s.Ports.Consensus.Verify(ctx) != nil {
		return nil, s.FollowerError("back up the ledger")
	}
	return s.Ports.Consensus.State(), nil
}

// Config returns the configuration of the clusters, with the current mode of each.
func (s *Handlers) Config() api.Config {
	specs := s.Specs()
	c := api.Config{Version: specs.Version, Clusters: map[string]policy.Cluster{},
		Defaults: s.Settings.Current().ClusterFile().Defaults(specs.Clusters)}
	for name, spec := range specs.Clusters {
		spec.Mode = policy.Manage
		if s.Observes(name) {
			spec.Mode = policy.Observe
		}
		c.Clusters[name] = spec
	}
	return c
}

// Configure changes the configuration of the clusters.
func (s *Handlers) Configure(ctx context.Context, r api.ConfigRequest) (api.ConfigReply, error) {
	t := s.Leading()
	if t == nil {
		return api.ConfigReply{}, s.FollowerError("change the configuration")
	}
	return t.Configure(ctx, r)
}

// TestWebhook sends a test event to a webhook.
func (s *Handlers) TestWebhook(ctx context.Context, name string) error {
	if s.Leading() == nil {
		return s.FollowerError("test webhook " + name)
	}
	known, err := s.Webhooks.Test(ctx, name)
	switch {
	case !known:
		return fmt.Errorf("webhook %.100q was %w on the leader %s (configured webhooks: %s)", name, api.ErrNotFound,
			s.Settings.Node, cmp.Or(strings.Join(s.Webhooks.Names(), ", "), "none"))
	case err != nil:
		return api.Refusef("webhook %s did not accept the test event: %v", name, err)
	}
	return nil
}
