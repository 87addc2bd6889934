package proxy

import (
	"context"
	"testing"

	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

type committedProxy struct {
	*fake.Proxy
	hasSeen bool
}

func (p committedProxy) HasSeenTransactions(context.Context) (bool, error) { return p.hasSeen, nil }

func TestTransactionsNeedAttemptsAlsoWhileNoneIsOpen(t *testing.T) {
	for _, want := range []bool{false, true} {
		p := &Local{Dependencies: Dependencies{Admin: committedProxy{hasSeen: want}, Preparing: &Preparations{},
			Specs: func() *ledger.Specs { return &ledger.Specs{} }}}
		if err := p.Prepare(t.Context(), "main", false); err != nil {
			t.Fatal(err)
		}
		if got, err := p.MayNeedAttempts(t.Context(), "main"); got != want || err != nil {
			t.Errorf("with transactions %t: attempts %t, %v", want, got, err)
		}
	}
}
