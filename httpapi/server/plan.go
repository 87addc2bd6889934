package server

import (
	"net/http"
	"reflect"

	"github.com/remora-ha/remora/api"
)

// runPlanned calls do, unless the request names a plan that has changed. An answer that shows a
// plan gets its ID; see [api.PlanHeader]. in points to the request, and do gets a copy.
func (s *server) runPlanned(w http.ResponseWriter, r *http.Request, in any,
	do func(*http.Request, any) (any, error)) (any, error) {
	run := func() (any, error) { return do(r, reflect.ValueOf(in).Elem().Interface()) }
	dryRun, seen := fieldOf[bool](in, "DryRun"), r.Header.Get(api.PlanHeader)
	if r.Method == http.MethodGet || (dryRun != nil && *dryRun) {
		out, err := run()
		if id := api.PlanID(out); err == nil && id != "" {
			w.Header().Set(api.PlanHeader, id)
		}
		return out, err
	}
	if q, isRecovery := in.(*api.RecoveryRequest); isRecovery {
		q.SeenPlan = seen // the leader compares it with the decision that it executes
		return run()
	}
	if seen == "" || s.isRepeated(r, in) {
		return run()
	}
	var current any
	var err error
	if dryRun != nil {
		*dryRun = true
		current, err = run()
		*dryRun = false
	} else {
		current, err = s.stateBefore(r)
	}
	if err != nil {
		return nil, err
	}
	if err := api.CheckPlan(seen, current); err != nil {
		return nil, err
	}
	return run()
}

// isRepeated reports whether a request has already begun its operation, which has changed the plan.
func (s *server) isRepeated(r *http.Request, in any) bool {
	q, isOperation := in.(*api.OperationRequest)
	if !isOperation || q.ID == "" {
		return false
	}
	list, err := s.node.Operations(r.PathValue("cluster"))
	return err == nil && list.Find(q.ID) != nil
}

// stateBefore returns the answer that shows the effect of a request without a dry run.
func (s *server) stateBefore(r *http.Request) (any, error) {
	switch cluster := r.PathValue("cluster"); {
	case r.Pattern == api.SubmitKV.Pattern:
		stores, err := s.node.KV(r.Context(), cluster, false, "")
		return api.KVReply{Cluster: cluster, Stores: stores}, err
	case cluster != "":
		return s.node.Cluster(cluster)
	}
	return s.node.Fleet(r.Context()), nil
}
