package proxy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/proxysql"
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

// endingTransaction is a proxy with a transaction that ends at a time.
type endingTransaction struct {
	*fake.Proxy
	end time.Time
}

func (p endingTransaction) AttachedSessions(context.Context, proxysql.Hostgroups) ([]proxysql.AttachedSession, error) {
	return []proxysql.AttachedSession{{IsExact: true, IsInTransaction: time.Now().Before(p.end)}}, nil
}

func TestAnAttemptBeginsWhenASlowProxyHoldsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length, delay = 100 * time.Millisecond, 150 * time.Millisecond
		p := &Local{Dependencies: Dependencies{Admin: endingTransaction{end: time.Now().Add(delay + length/2)},
			Preparing: &Preparations{}, Specs: func() *ledger.Specs { return &ledger.Specs{} }}}
		time.AfterFunc(delay, func() { close(p.holds.take("main").began) })
		if unfinished, isHeld, err := p.AttemptPause(t.Context(), "main", 1, length); unfinished > 0 || !isHeld || err != nil {
			t.Errorf("%d unfinished sessions, held: %t, %v", unfinished, isHeld, err)
		}
	})
}
