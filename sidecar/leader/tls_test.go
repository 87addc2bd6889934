package leader

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

func TestTLSOptionsAreRecordedOnlyAfterTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.encrypts = true
		s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		before := s.raft.State().Index
		fake.AdvanceTime(5 * time.Second)
		if st := s.raft.State(); st.Version != 1 || st.Index != before || s.main().Records.Of(fake.B).TLS.On {
			t.Errorf("format %d: %d commands, %+v", st.Version, st.Index-before, s.main().Records)
		}
		upgrade := ledger.Command{Upgrade: &ledger.Upgrade{Version: ledger.Version}}
		if _, err := (consensus.Proposer{Raft: s.raft}).Commit(t.Context(), upgrade); err != nil {
			t.Fatal(err)
		}
		fake.AdvanceTime(5 * time.Second)
		if !s.main().Records.Of(fake.B).TLS.On {
			t.Errorf("after the upgrade: %+v", s.main().Records)
		}
	})
}
