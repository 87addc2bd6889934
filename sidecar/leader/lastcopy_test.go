package leader

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/fake"
)

func TestACloneKeepsATableThatThePrimaryLacks(t *testing.T) {
	for name, isFoundLate := range map[string]bool{"found by the request": false, "found after saving": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, comparisons, clones := diverged(t, func(p *policy.Policy) { p.Rejoin = policy.RejoinManual }), 0, 0
				s.mysql = true
				s.tables.names = func() []string {
					if comparisons++; isFoundLate && comparisons == 1 {
						return nil
					}
					return []string{"archive.old"}
				}
				s.also = func(step model.Step) error {
					if step.Kind == model.Clone {
						clones++
						delete(s.has, fake.B)
					}
					return nil
				}
				d, _ := s.lead(1)
				fake.AdvanceTime(5 * time.Second)
				r := rejoin(false, true, false)
				_, err := d.BeginOperation(t.Context(), r)
				if err == nil || !strings.Contains(err.Error(), "archive.old") || clones > 0 || len(clonings(s.main())) > 0 {
					t.Fatalf("%d clones, and the error %v", clones, err)
				}
				r = rejoin(false, true, false)
				r.AllowDataLoss = true
				if _, err := d.BeginOperation(t.Context(), r); err != nil || clones != 1 {
					t.Errorf("with consent: %d clones, and the error %v", clones, err)
				}
			})
		})
	}
}

func TestNoAutomaticCloneBeginsWithATableThatThePrimaryLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := diverged(t, func(p *policy.Policy) { p.Rejoin, p.Clone.Command = policy.RejoinClone, "copy {donor} {server}" })
		s.tables.names = func() []string { return []string{"archive.old"} }
		d, _ := s.lead(1)
		fake.AdvanceTime(time.Minute)
		findings := d.LastExamination().Findings
		isNamed := slices.ContainsFunc(findings, func(f model.Finding) bool { return strings.Contains(f.Message, "archive.old") })
		if ops := s.main().Operations; len(ops) > 0 || !isNamed {
			t.Errorf("the operations are %v, and the findings %+v", ops, findings)
		}
	})
}
