package server

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// planningNode plans with its primary, and counts the changes.
type planningNode struct {
	*fakeNode
	primary topology.Addr
	begun   model.Operations
	changes int
}

func (n *planningNode) Cluster(string) (api.ClusterStatus, error) {
	return api.ClusterStatus{Primary: n.primary, Message: time.Now().String()}, nil
}

func (n *planningNode) Fleet(context.Context) api.Fleet {
	return api.Fleet{TakenAt: time.Now(), Clusters: []api.ClusterRow{
		{Name: string(n.primary), State: model.StateWriterDown, Paused: &model.Paused{Fleet: true}}}}
}

func (n *planningNode) KV(_ context.Context, _ string, submit bool, _ string) ([]topology.Stored, error) {
	n.count(!submit)
	return []topology.Stored{{Changes: []topology.Change{{Expected: string(n.primary)}}}}, nil
}

func (n *planningNode) Operations(string) (model.Operations, error) { return n.begun, nil }

func (n *planningNode) BeginOperation(_ context.Context, _ string, r api.OperationRequest) (model.Operation, error) {
	n.count(r.DryRun)
	return model.Operation{Plan: []model.Step{{Kind: model.Repoint, Source: n.primary}}}, nil
}

func (n *planningNode) Routes() []Route {
	return []Route{Call(api.SetWritable, n.SetWritable), Command(api.ResumeCluster, n.Resume), Command(api.ResumeFleet, n.Resume)}
}

func (n *planningNode) SetWritable(_ context.Context, _ string, r api.WritableRequest) (api.WritableReply, error) {
	n.count(r.DryRun)
	return api.WritableReply{Step: model.Step{Target: n.primary}}, nil
}

func (n *planningNode) Resume(context.Context, string, api.ResumeRequest) error {
	n.count(false)
	return nil
}

func (n *planningNode) count(isDry bool) {
	if !isDry {
		n.changes++
	}
}

func TestARequestRunsOnlyThePlanThatItNames(t *testing.T) {
	const main, rejoin = "/v1/clusters/main", "/v1/clusters/main/operations/rejoin"
	for _, c := range []struct{ method, shown, dryRun, path, body string }{
		{"POST", rejoin, `{"dry_run":true}`, rejoin, `{"id":"x"}`},
		{"POST", main + "/set-writable", `{"dry_run":true}`, main + "/set-writable", `{}`},
		{"GET", main + "/kv", "", main + "/kv", ""},
		{"GET", main, "", main + "/resume", `{}`},
		{"GET", "/v1/fleet", "", "/v1/resume", `{}`},
	} {
		n := &planningNode{fakeNode: leading(), primary: "db1:3306"}
		leader := serveHandler(t, NewHandler(n, Options{}, slog.New(slog.DiscardHandler)))
		follower := serve(t, &fakeNode{name: "n2", leader: leader.URL}, "").URL
		seen := map[string]string{api.PlanHeader: ask(t, follower, c.method, c.shown, c.dryRun, nil).header.Get(api.PlanHeader)}
		n.primary = "db2:3306"
		if got := ask(t, follower, "POST", c.path, c.body, seen); got.status != http.StatusConflict || n.changes > 0 {
			t.Errorf("%s with another plan: %d changes, %s", c.path, n.changes, got.body)
		}
		n.primary = "db1:3306"
		if got := ask(t, follower, "POST", c.path, c.body, seen); got.status/100 != 2 || n.changes != 1 {
			t.Errorf("%s with the same plan: %d changes, %s", c.path, n.changes, got.body)
		}
	}
}

func TestARepeatedRequestFindsItsOperationAfterThePlanHasChanged(t *testing.T) {
	n := &planningNode{fakeNode: leading(), begun: model.Operations{{ID: "main-op1", Request: "x"}}}
	s := serveHandler(t, NewHandler(n, Options{}, slog.New(slog.DiscardHandler)))
	got := ask(t, s.URL, "POST", "/v1/clusters/main/operations/drain", `{"id":"x"}`, map[string]string{api.PlanHeader: "old"})
	if got.status != http.StatusOK {
		t.Error(got.body)
	}
}
