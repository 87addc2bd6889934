package ledger

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
)

// legacySnapshot returns a state of the legacy format whose cluster has the given fields.
func legacySnapshot(t *testing.T, fields string) *State {
	t.Helper()
	s, err := Decode(strings.NewReader(`{"version":1,"index":9,"fleet":"f","nodes":{},"events":{},
		"specs":{"version":1,"clusters":{"main":{"policy":{"switchover":{},"readers":{"max_queue":5}}}}},
		"clusters":{"main":{"name":"main","servers":["a:3306","b:3306"],` + fields + `}}}`))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEachLegacyChangeIsStillUndone(t *testing.T) {
	for field, want := range map[string]model.Undo{
		`"stopped_by":"main-1"`:                   {Kind: model.StoppedInRecovery, By: "main-1"},
		`"set_read_only_by":"main-2"`:             {Kind: model.LateReadOnly, By: "main-2"},
		`"needs_super_read_only":true`:            {Kind: model.AllowedAdminWrites},
		`"restore":{"stopped":{"receiver":true}}`: {Kind: model.StartedReceiver},
		`"restore":{"semi_sync":true}`:            {Kind: model.DisabledSemiSync},
		`"restore":{"delay":"1h"}`:                {Kind: model.RemovedDelay, Earlier: model.EarlierState{Delay: 3600e9}},
		`"interrupted":{"channel":"c","threads":{"applier":true},"at":"2026-03-01T12:00:00Z"}`: {
			Kind: model.StoppedThreads, At: epochZero,
			Earlier: model.EarlierState{Channel: "c", Running: model.Threads{Applier: true}},
		},
	} {
		got := legacySnapshot(t, `"records":[{"addr":"b:3306",`+field+`}]`).Clusters["main"].Records.Of(b).Undo
		if diff := cmp.Diff(model.UndoList{want}, got); diff != "" {
			t.Errorf("%s:\n%s", field, diff)
		}
	}
}

func TestUnfinishedLegacyWorkNamesItsStep(t *testing.T) {
	const (
		group  = `"route":{"epoch":5,"writer":"a:3306","mode":"open","replication":[{"addr":"a:3306","group_kind":"galera"}]}`
		intent = `{"id":"main-7","cluster":"main","kind":"failover","from":"a:3306","epoch":8,"durability":"async"}`
	)
	for fields, step := range map[string]string{
		group:                      "remora cluster release main",
		group + `,"observed":true`: "",
		`"intent":` + intent + `,"recovery":{"intent":` + intent + `}`: "remora recovery cancel main",
	} {
		err := legacySnapshot(t, fields).CheckFinished()
		if errors.Is(err, ErrUnfinished) != (step != "") || (err != nil && !strings.Contains(err.Error(), step)) {
			t.Errorf("%s: got %v", fields, err)
		}
	}
}

// The legacy format lacks the evidence that no client saw the commits of an old primary succeed.
func TestALegacyFailoverAllowsNoAutomaticRevert(t *testing.T) {
	s := legacySnapshot(t, `"records":[{"addr":"a:3306","primary_change":{"recovery":"main-1","awaits_comparison":true}}]`)
	s.Apply(s.Index+1, command(CommandID("x"), time.Time{}, &Acknowledge{Cluster: "main"}))
	if change := s.Clusters["main"].Records.Of(a).PrimaryChange; s.IsLegacy || !change.HasSurvived {
		t.Errorf("the record is %+v", change)
	}
}
