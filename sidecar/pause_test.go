package sidecar

import (
	"errors"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

func TestAPauseNamesTheRecoveriesThatAreCompleted(t *testing.T) {
	f := newFollower()
	f.routed(t)
	if _, err := f.Pause(t.Context(), "main", api.PauseRequest{By: "ann"}); !errors.Is(err, api.ErrNotLeader) {
		t.Errorf("on a follower: %v", err)
	}
	f.lead()
	var refused *api.RefusedError
	f.begin(t, model.KindFailover)
	reply, err := f.Pause(t.Context(), "", api.PauseRequest{By: "ann", Reason: "disks", For: 3600e9})
	if err != nil || len(reply.Running) != 1 {
		t.Errorf("%+v, %v", reply, err)
	}
	p := f.raft.State().PauseOf("main")
	if p == nil || !p.Fleet || p.Reason != "disks" || time.Until(p.Until).Round(time.Minute) != time.Hour {
		t.Errorf("the ledger has %+v", p)
	}
	reply, err = f.Pause(t.Context(), "", api.PauseRequest{By: "bob", Reason: "network", For: 60e9})
	if err != nil || reply.Replaced == nil || reply.Replaced.By != "ann" {
		t.Errorf("a second pause does not name the first: %+v, %v", reply, err)
	}
	if err := f.Resume(t.Context(), "main", api.ResumeRequest{By: "ann"}); !errors.As(err, &refused) {
		t.Errorf("one cluster of a paused fleet: %v", err)
	}
	err = f.Resume(t.Context(), "", api.ResumeRequest{By: "ann"})
	if err != nil || f.raft.State().PauseOf("main") != nil {
		t.Error(err)
	}
}
