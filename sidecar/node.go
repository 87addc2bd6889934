package sidecar

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
)

var _ server.Node = (*Sidecar)(nil)

// Name returns the name of this node.
func (s *Sidecar) Name() string { return s.cfg.Node }

// Leader returns the URL of the leader's API and whether this node is the leader.
func (s *Sidecar) Leader() (base string, local bool) {
	if s.leading() != nil {
		return s.ports.Fleet.URL(s.cfg.Self().API), true
	}
	name, ok := s.ports.Consensus.Leader()
	if !ok || name == s.cfg.Node { // this node was elected, but its term has not begun
		return "", false
	}
	addr := s.greeter.apiOf(name)
	if addr == "" { // the ledger is not loaded yet
		return "", false
	}
	return s.ports.Fleet.URL(addr), false
}

// controller returns the controller of a cluster; an error on a follower.
func (s *Sidecar) controller(cluster string) (*leader.Controller, error) {
	t, err := s.termFor(cluster)
	if err != nil {
		return nil, err
	}
	if ctl := t.Controller(cluster); ctl != nil {
		return ctl, nil
	}
	return nil, fmt.Errorf("this node is %w for cluster %s yet, because the cluster was just added; try "+
		"again", api.ErrNotLeader,
		cluster)
}

// termFor returns the current term for a request about a cluster; an error on a follower.
func (s *Sidecar) termFor(cluster string) (*leader.Term, error) {
	if !s.Specs().Has(cluster) {
		return nil, errNoCluster(s.Specs(), cluster)
	}
	if t := s.leading(); t != nil {
		return t, nil
	}
	return nil, s.errFollower("handle the request for cluster " + cluster)
}

func errNoCluster(specs *ledger.Specs, name string) error {
	return fmt.Errorf("cluster %q: %w (clusters: %s)", name, api.ErrNotFound,
		cmp.Or(strings.Join(specs.Names(), ", "), "none"))
}

// Snapshot returns all data on which a decision about the cluster depends.
func (s *Sidecar) Snapshot(cluster string) (model.Input, error) {
	d, err := s.controller(cluster)
	if err != nil {
		return model.Input{}, err
	}
	return d.WithLeaderState(d.InputOf(nil)), nil
}

// Recover starts a switchover or a forced failover.
func (s *Sidecar) Recover(ctx context.Context, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	d, err := s.controller(cluster)
	if err != nil {
		return api.RecoveryReply{}, err
	}
	if r.ID == "" && !r.DryRun {
		return api.RecoveryReply{}, fmt.Errorf("%w: a %s requires an id, so that a retried request runs only once",
			api.ErrBadInput, r.Kind)
	}
	reply, err := d.Recover(ctx, r)
	if in := reply.Decision.Intent; r.DryRun && in != nil {
		for _, w := range d.LowWeights(in.To) {
			reply.Warnings = append(reply.Warnings, w.Describe(w.Server == in.From)+". "+w.Remedy())
		}
	}
	return reply, err
}

// Cancel cancels the open recovery of a cluster.
func (s *Sidecar) Cancel(ctx context.Context, cluster string, r api.CancelRequest) (api.CancelReply, error) {
	d, err := s.controller(cluster)
	if err != nil {
		return api.CancelReply{}, err
	}
	r.By = cmp.Or(r.By, "an operator")
	return d.Cancel(ctx, r)
}

// SetWritable makes the read-only primary of a cluster writable.
func (s *Sidecar) SetWritable(ctx context.Context, cluster string, r api.WritableRequest) (api.WritableReply, error) {
	d, err := s.controller(cluster)
	if err != nil {
		return api.WritableReply{}, err
	}
	return d.SetWritable(ctx, r)
}

// ConfirmData ends the doubts about a server.
func (s *Sidecar) ConfirmData(ctx context.Context, cluster string, r api.ConfirmDataRequest) error {
	if r.Server == "" {
		return fmt.Errorf("%w: the request must specify a server (host:port)", api.ErrBadInput)
	}
	ctl, err := s.controller(cluster)
	if err != nil {
		return err
	}
	server, err := ctl.PrepareConfirmation(ctx, r.Server)
	if err != nil {
		return err
	}
	return s.submit(ctx, cluster, ledger.Command{By: r.By, ConfirmData: &ledger.ConfirmData{Cluster: cluster, Server: server}})
}

// Trend returns the lag and the commit time of a cluster in the last hour.
func (s *Sidecar) Trend(cluster string) (api.Trend, error) {
	d, err := s.controller(cluster)
	if err != nil {
		return api.Trend{}, err
	}
	return d.Trend(), nil
}

// Recoveries lists the recoveries of all clusters, the newest first. An open recovery includes the
// steps that are not committed yet.
func (s *Sidecar) Recoveries() []model.Recovery {
	list := []model.Recovery{}
	for name, cl := range s.ports.Consensus.LastKnown().Clusters {
		if r := s.openRecovery(name, cl); r != nil {
			list = append(list, *r)
		}
		list = append(list, cl.Recoveries...)
	}
	slices.SortStableFunc(list, func(a, b model.Recovery) int { return b.Intent.At.Compare(a.Intent.At) })
	return list
}

func (s *Sidecar) openRecovery(name string, cl ledger.Cluster) *model.Recovery {
	if cl.Recovery == nil {
		return nil
	}
	r := *cl.Recovery
	if t := s.leading(); t != nil {
		if ctl := t.Controller(name); ctl != nil {
			r.Steps = append(slices.Clone(r.Steps), ctl.PendingSteps(r.Intent.ID)...)
		}
	}
	return &r
}

// Acknowledge ends the anti-flap period after a recovery.
func (s *Sidecar) Acknowledge(ctx context.Context, cluster string, r api.AcknowledgeRequest) error {
	return s.submit(ctx, cluster, ledger.Command{Acknowledge: &ledger.Acknowledge{
		Cluster: cluster, RecoveryID: r.Recovery, Ack: model.Acknowledgement{By: r.By, Comment: r.Comment},
	}})
}

// Downtime starts a downtime, or ends it if r.For is not positive.
func (s *Sidecar) Downtime(ctx context.Context, cluster string, r api.DowntimeRequest) error {
	if r.For <= 0 {
		return s.submit(ctx, cluster, ledger.Command{By: r.By, EndDowntime: &ledger.EndDowntime{Cluster: cluster,
			Server: r.Server}})
	}
	now := s.fleetTime()
	return s.submit(ctx, cluster, ledger.Command{At: now, SetDowntime: &ledger.SetDowntime{Cluster: cluster,
		Downtime: model.Downtime{
			Server: r.Server, Until: now.Add(r.For.D()), Reason: r.Reason, By: r.By,
		}}})
}

// Forget removes a server from the known ones. Remora discovers it again if a source or a
// replica still reports it.
func (s *Sidecar) Forget(ctx context.Context, cluster string, server topology.Addr) error {
	if ctl, err := s.controller(cluster); err == nil {
		ctl.AwaitEndOfReads(ctx, server)
	}
	return s.submit(ctx, cluster, ledger.Command{Forget: &ledger.Forget{Cluster: cluster, Addr: server}})
}

// submit commits the command of an operator.
func (s *Sidecar) submit(ctx context.Context, cluster string, cmd ledger.Command) error {
	d, err := s.controller(cluster)
	if err != nil {
		return err
	}
	if _, ok := s.ports.Consensus.State().Clusters[cluster]; !ok {
		return api.Refusef("nothing was changed, because cluster %s has no primary yet; %s",
			cluster, d.LastExamination().Decision.Message)
	}
	return s.commit(ctx, "update cluster "+cluster, cmd)
}

// KV compares the data of a cluster in every store with the expected data. If submit is true, it
// publishes them again first.
func (s *Sidecar) KV(ctx context.Context, cluster string, submit bool) ([]topology.Stored, error) {
	t, err := s.termFor(cluster)
	if err != nil {
		return nil, err
	}
	if len(t.Stores) == 0 {
		return nil, fmt.Errorf("%w: neither Consul nor ZooKeeper is configured; add `consul` or `zookeeper` to the "+
			"configuration",
			api.ErrBadInput)
	}
	list := make([]topology.Stored, len(t.Stores))
	var asking sync.WaitGroup
	for i, p := range t.Stores {
		asking.Go(func() {
			d, ok := p.Document(cluster)
			if !ok {
				list[i] = topology.Stored{Store: p.Store.Name,
					Error: "Remora is not publishing keys for this cluster, which is in observe mode or has no primary yet"}
				return
			}
			var err error
			if submit {
				err = p.Publish(ctx, d)
			}
			list[i] = p.Show(ctx, d)
			if err != nil {
				list[i].Error = topology.ErrorText(err)
			}
		})
	}
	asking.Wait()
	return list, nil
}

// TransferLeadership transfers the leadership at an operator's request. If the request names no
// node, it chooses the most suitable one.
func (s *Sidecar) TransferLeadership(ctx context.Context, r api.LeaderRequest) (api.LeaderReply, error) {
	t := s.leading()
	if t == nil {
		return api.LeaderReply{}, s.errFollower("transfer leadership")
	}
	voters := s.ports.Consensus.State().Voters()
	if r.To != "" && !slices.Contains(voters, r.To) {
		return api.LeaderReply{}, fmt.Errorf("cannot transfer leadership: %q was %w among the voters (%s)", r.To,
			api.ErrNotFound, strings.Join(voters, ", "))
	}
	if r.To == s.cfg.Node {
		return api.LeaderReply{From: s.cfg.Node, To: s.cfg.Node}, nil
	}
	to, err := t.ChooseLeader(r)
	if err != nil {
		return api.LeaderReply{}, err
	}
	s.log.Info("leadership transfer requested", "to", to, "by", r.By)
	bounded, cancel := context.WithTimeout(ctx, leader.HandoverTime)
	defer cancel()
	t.Recorder.Add(event.Event{Kind: event.LeaderChanged, By: r.By,
		Message: fmt.Sprintf("Transferring leadership from %s to %s.", s.cfg.Node, to)})
	t.Recorder.Flush(bounded)
	err = t.TransferTo(bounded, to, fmt.Sprintf("%s is transferring leadership to %s as requested", s.cfg.Node, to))
	// Raft gives up after one election timeout, although a slow node may still win the election.
	switch elected := s.awaitOtherLeader(bounded); {
	case elected != "" && (elected == to || r.To == ""):
		return api.LeaderReply{From: s.cfg.Node, To: elected}, nil
	case elected != "":
		err = fmt.Errorf("%s was elected instead of %s", elected, to)
	case err == nil:
		err = fmt.Errorf("%s has stepped down, but %s has not been elected yet", s.cfg.Node, to)
	}
	return api.LeaderReply{}, fmt.Errorf("%w; `remora status` shows the current leader", err)
}

// awaitOtherLeader returns the leader as soon as that is another node; empty if ctx ends first.
func (s *Sidecar) awaitOtherLeader(ctx context.Context) string {
	for {
		if name := s.ports.Consensus.Stats().Leader; name != "" && name != s.cfg.Node {
			return name
		}
		if !async.Sleep(ctx, 10*time.Millisecond) {
			return ""
		}
	}
}

// PrepareProxy lets the sessions of this node's proxy change servers, because a switchover will
// begin soon. During the switchover it waits for open transactions.
func (s *Sidecar) PrepareProxy(ctx context.Context, r peer.PrepareRequest) error {
	if _, known := s.Specs().Clusters[r.Cluster]; !known {
		return fmt.Errorf("%w: cluster %.100q does not exist", api.ErrBadInput, r.Cluster)
	}
	if s.ports.Proxy == nil {
		return nil
	}
	if r.Hold.For > 0 {
		s.local.Hold(ctx, r.Cluster, r.Hold.Epoch, r.Hold.For.D())
		return nil
	}
	if r.Transactions > 0 {
		return s.local.AwaitTransactions(ctx, r.Cluster, r.Transactions.D())
	}
	return s.local.Prepare(ctx, r.Cluster)
}

// DrainProxy makes one attempt to pause writes in this node's proxy.
func (s *Sidecar) DrainProxy(ctx context.Context, r peer.DrainRequest) (reply peer.DrainReply, err error) {
	switch _, known := s.Specs().Clusters[r.Cluster]; {
	case !known:
		return reply, fmt.Errorf("%w: cluster %.100q does not exist", api.ErrBadInput, r.Cluster)
	case s.ports.Proxy == nil:
		return reply, nil
	case r.HasFailed:
		s.local.EndDrain(r.Cluster)
		return reply, nil
	case r.Hold.For <= 0:
		reply.NeedsAttempts, err = s.local.MayNeedAttempts(ctx, r.Cluster)
		return reply, err
	}
	unfinished, isHeld, err := s.local.Drain(ctx, r.Cluster, r.Hold.Epoch, min(r.Hold.For.D(), model.MaxHold))
	return peer.DrainReply{WasSkipped: !isHeld, Unfinished: unfinished}, err
}

// PinnedSessions returns the sessions of this node's proxy that cannot change servers.
func (s *Sidecar) PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error) {
	if s.ports.ProxyExaminer == nil {
		return nil, nil
	}
	return s.ports.ProxyExaminer.PinnedSessions(ctx)
}

// Release returns a cluster to observe mode.
func (s *Sidecar) Release(ctx context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error) {
	d, err := s.controller(cluster)
	if err != nil {
		return api.ManageReply{}, err
	}
	return d.Release(ctx, r)
}

// PlanRelease returns what the release of a cluster would change in this node's proxy.
func (s *Sidecar) PlanRelease(ctx context.Context, cluster string) ([]string, error) {
	c, known := s.Specs().Clusters[cluster]
	if !known || s.ports.Proxy == nil {
		return nil, fmt.Errorf("%w: %s has no proxy for cluster %.100q", api.ErrBadInput, s.cfg.Node, cluster)
	}
	return s.ports.Proxy.Release(ctx, s.ports.Consensus.State().Clusters[cluster].Desired(), c.Hostgroups, true)
}

// Upgrade raises the format version of the fleet.
func (s *Sidecar) Upgrade(ctx context.Context, r api.UpgradeRequest) (api.UpgradeReply, error) {
	t := s.leading()
	if t == nil {
		return api.UpgradeReply{}, s.errFollower("upgrade the fleet")
	}
	return t.Upgrade(ctx, r)
}
