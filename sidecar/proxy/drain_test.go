package proxy

import (
	"testing"

	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

func TestTransactionsNeedAttemptsAlsoWhileNoneIsOpen(t *testing.T) {
	for _, want := range []bool{false, true} {
		p := &Local{Dependencies: Dependencies{Admin: &fake.Proxy{HasTransactions: want}, Preparing: &Preparations{},
			Specs: func() *ledger.Specs { return &ledger.Specs{} }}}
		if err := p.Prepare(t.Context(), "main"); err != nil {
			t.Fatal(err)
		}
		if got, err := p.MayNeedAttempts(t.Context(), "main"); got != want || err != nil {
			t.Errorf("with transactions %t: attempts %t, %v", want, got, err)
		}
	}
}
