package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
)

// ApplyFix applies the requested fixes that a new examination proposes too. So the API cannot be
// used to send other statements. The leader changes servers, and each sidecar changes its own
// proxy, in both cases after a quorum round.
func (s *Handlers) ApplyFix(ctx context.Context, _ string, r api.FixRequest) (api.FixReply, error) {
	t := s.Leading()
	if t == nil {
		return api.FixReply{}, s.FollowerError("apply the fixes")
	}
	facts, err := s.Checkup.Facts(ctx, r.Cluster)
	if err != nil {
		return api.FixReply{}, err
	}
	allowed := doctor.Examine(facts).Fixes()
	reply := api.FixReply{Results: []api.FixResult{}}
	for _, fix := range r.Fixes {
		err := errors.New("skipped, because the problem no longer exists or needs a different fix; run the command again")
		if slices.ContainsFunc(allowed, fix.Same) {
			err = t.ApplyFix(ctx, fix, facts)
		}
		result := api.FixResult{Fix: fix}
		if err != nil {
			result.Error = topology.ErrorText(err)
		}
		t.Log.Info("doctor fix requested", "by", r.By, "where", fix.Location(), "statements", fix.Statements(),
			"error", result.Error)
		if err == nil {
			t.Recorder.Add(event.Event{Kind: event.SettingFixed, Cluster: fix.Cluster, Server: fix.Server, By: r.By,
				Message: fmt.Sprintf("Fixed a setting on %s: %s", fix.Location(), strings.Join(fix.Statements(), "; "))})
		}
		reply.Results = append(reply.Results, result)
	}
	return reply, nil
}
