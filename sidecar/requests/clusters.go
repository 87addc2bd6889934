package requests

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/leader"
)

func (s *Handlers) clusterRoutes() []server.Route {
	return []server.Route{
		server.Call(api.ManageCluster, s.Manage),
		server.Call(api.ReleaseCluster, onController(s, (*leader.Controller).Release)),
		server.Call(api.SetWritable, onController(s, (*leader.Controller).SetWritable)),
		server.Call(api.RunHookTest, onController(s, (*leader.Controller).TestHook)),
		server.Call(api.AskSite, s.SiteReport),
		server.Query(api.GetSnapshot, s.Snapshot),
		server.Query(api.GetTrend, s.trend),
	}
}

// Manage ends the observe mode of a cluster. It is the only way into management: the leader also
// calls it for each new cluster with `mode: manage`.
func (s *Handlers) Manage(ctx context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error) {
	d, err := s.Controller(cluster)
	if err != nil {
		return api.ManageReply{}, err
	}
	var adoption diagnostics.Adoption
	var refusals []model.Refusal
	needsFixes := r.Corrects && !r.DryRun // also if it repeats a request whose answer was lost
	needsChecks := (!r.Force || r.Corrects) && s.Observes(cluster)
	if (needsChecks || needsFixes) && s.Ports.Adapters(cluster).Examiner != nil {
		collect := s.Checkup.FactsForUser
		if r.IsAutomatic {
			collect = s.Checkup.FactsForNewCluster
		}
		facts, err := collect(ctx, cluster)
		if err != nil {
			return api.ManageReply{}, err
		}
		adoption, refusals = doctor.Adopt(facts, doctor.Consent{Corrects: r.Corrects, IsDryRun: r.DryRun})
	}
	reply, err := d.Manage(ctx, r, refusals)
	if r.Corrects {
		reply.Adoption = adoption
	}
	return reply, err
}

// Snapshot returns all data on which a decision about the cluster depends.
func (s *Handlers) Snapshot(_ context.Context, cluster string) (model.Input, error) {
	d, err := s.Controller(cluster)
	if err != nil {
		return model.Input{}, err
	}
	return d.WithLeaderState(d.InputOf(nil)), nil
}

// KV compares the data of a cluster in every store with the expected data. If submit is true, it
// publishes them again first.
func (s *Handlers) KV(ctx context.Context, cluster string, submit bool, by string) ([]topology.Stored, error) {
	t, err := s.TermFor(cluster)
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
	if submit {
		failed, _ := xslices.Find(list, func(x topology.Stored) bool { return x.Error != "" })
		t.Recorder.Add(event.Event{Kind: event.SettingFixed, Cluster: cluster, By: by, Title: "Asked to write the route again",
			Message: "Asked to write the route to the KV stores again.",
			Details: map[string]string{"result": cmp.Or(phrase.When(failed.Error != "", "failed: %s", failed.Error), "succeeded")}})
	}
	return list, nil
}

// SiteReport returns the report of this site about a cluster. The error does not reveal which
// other clusters exist.
func (s *Handlers) SiteReport(_ context.Context, cluster string, q api.SiteQuestion) (model.SiteReport, error) {
	if s.Specs().Clusters[cluster].Upstream.Site == "" {
		return model.SiteReport{}, fmt.Errorf("%w: no cluster %q has an upstream.site here", api.ErrNotFound, cluster)
	}
	ctl, err := s.Controller(cluster)
	if err != nil {
		return model.SiteReport{}, err
	}
	return ctl.SiteReport(q.HasNews)
}

// trend returns the lag and the commit time of a cluster in the last hour.
func (s *Handlers) trend(_ context.Context, cluster string) (api.Trend, error) {
	ctl, err := s.Controller(cluster)
	if err != nil {
		return api.Trend{}, err
	}
	return ctl.Trend(), nil
}
