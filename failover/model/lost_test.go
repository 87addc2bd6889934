package model_test

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/scene"
)

func lostPart(instance, set string, c model.Precision) model.LostPart {
	return model.LostPart{Message: "part", Server: scene.At(instance), Set: gtid.MustParse(set), Precision: c}
}

// A loss is the union of its parts, and a comparison with the old primary corrects it.
func TestALossIsASetWithACertainty(t *testing.T) {
	const none = "no acknowledged transactions (durability: semi_sync)"
	var (
		read      = lostPart("a", "0-1-(101..103)", model.LossEstimated)
		unread    = lostPart("a", "", model.LossPossible)
		onReplica = lostPart("c", "0-1-(101..102)", model.LossEstimated)
		rows      = model.LostPart{Precision: model.LossPossible}
		unacked   = model.LostPart{Server: scene.At("a"), Set: read.Set, IsUnacknowledged: true}
		saved     = []model.LostPart{{Set: gtid.MustParse("0-1-(102..106)"), Precision: model.LossExact}}
		extra     = gtid.MustParse("0-1-(101..106)")
		returned  = &model.Comparison{Server: scene.At("a"), Extra: extra, Lost: saved, IsComplete: true}
		twice     = &model.Comparison{Server: scene.At("a"), Extra: extra, Lost: slices.Concat(saved, saved),
			IsComplete: true}
		unsynced = &model.Comparison{Server: scene.At("a"), Extra: extra, Lost: saved}
		clean    = &model.Comparison{Server: scene.At("a"), IsComplete: true}
	)
	type parts = []model.LostPart
	for name, tc := range map[string]struct {
		lost       parts
		found      *model.Comparison
		durability policy.Durability
		forced     bool
		summary    string
		hasLoss    bool
	}{
		"from the last readings": {parts{read, unread}, nil, policy.Async, false,
			"possibly about 3 transactions", true},
		"two servers have the same": {parts{read, onReplica}, nil, policy.Async, false,
			"possibly about 3 transactions", true},
		"the old primary was not read": {parts{unread}, nil, policy.Async, false, "possibly the last transactions", true},
		"it has returned": {parts{read, unread, onReplica}, returned, policy.Async, false, "5 transactions",
			true},
		"they were saved twice": {parts{read, unread}, twice, policy.Async, false, "5 transactions", true},
		"it did not sync its commits": {parts{read, unread}, unsynced, policy.Async, false,
			"5 transactions, possibly more", true},
		"it has nothing more": {parts{read, unread}, clean, policy.Async, false, "nothing", false},
		"the new primary lacks rows": {parts{unread, rows}, clean, policy.Async, false,
			"possibly the last transactions", true},
		"semi-sync":                  {parts{unacked}, nil, policy.SemiSync, false, none, false},
		"semi-sync, it has returned": {parts{unacked}, returned, policy.SemiSync, false, none, false},
		"semi-sync, forced":          {nil, returned, policy.SemiSync, true, "5 transactions", true},
		"semi-sync, a replica has more": {parts{unacked, onReplica}, nil, policy.SemiSync, false,
			"possibly about 2 transactions", true},
		"forced, nothing known": {nil, nil, policy.SemiSync, true,
			"nothing known", false},
	} {
		r := model.Recovery{Intent: model.Intent{Kind: model.KindFailover,
			Guarantee: model.Guarantee{Holds: tc.durability == policy.SemiSync && !tc.forced}},
			Outcome: model.Succeeded, Lost: tc.lost}
		if tc.found != nil {
			r = r.Corrected(*tc.found)
		}
		if loss := r.Loss(); loss.Summary != tc.summary || loss.HasLoss != tc.hasLoss || r.MayHaveLost() != tc.hasLoss {
			t.Errorf("%s: %+v", name, loss)
		}
	}
}

func TestOnlyWhatTheNewPrimaryLackedIsCalledUnacknowledged(t *testing.T) {
	for name, tt := range map[string]struct {
		saved     string
		isStandby bool
		isLost    bool
	}{
		"after the promotion":   {"0-1-(101..105)", false, false},
		"lost by a later event": {"0-1-(95..105)", false, true},
		"in a standby":          {"0-1-(101..105)", true, true},
	} {
		r := model.Recovery{Outcome: model.Succeeded, PromotedWith: gtid.MustParse("0-1-100"),
			Intent: model.Intent{
				Kind: model.KindFailover, Guarantee: model.Guarantee{Holds: true},
				Origin: model.Origin{IsInStandby: tt.isStandby},
			}}
		r = r.Corrected(model.Comparison{Lost: []model.LostPart{{Set: gtid.MustParse(tt.saved), Precision: model.LossExact}}})
		if r.MayHaveLost() != tt.isLost {
			t.Errorf("%s: %s", name, r.DescribeLoss())
		}
	}
}
