package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// transactionsEvery is the interval between two checks for long transactions.
const transactionsEvery = 500 * time.Millisecond

// awaitTransactions waits until no transaction on the primary has been open for a second or more.
// Then a switchover needs to pause writes only for a short time. After the limit it returns an
// error.
func (a *app) awaitTransactions(ctx context.Context, f *fleet, cluster string, r api.RecoveryRequest,
	limit time.Duration) error {
	began, shown := time.Now(), ""
	for {
		reply, err := dryRun(ctx, f, cluster, r)
		if err != nil || len(reply.Transactions) == 0 || reply.Decision.Intent == nil {
			return err // the request itself returns the refusals
		}
		if time.Since(began) >= limit {
			return exitWith(exitRefused, fmt.Errorf(
				"did not start the switchover of %s, because %s still open after %s: %s\n"+
					"to wait longer, increase --wait-for-transactions\n"+
					"to switch over now, omit --wait-for-transactions; Remora then kills transactions that do not "+
					"finish within switchover.grace_period",
				cluster, phrase.Plural(len(reply.Transactions), "transaction is", "transactions are"), limit,
				strings.Join(reply.Transactions, ", ")))
		}
		if now := strings.Join(reply.Transactions, "\n"); !a.flags.json && shown != now &&
			(shown == "" || strings.Count(shown, "\n") != strings.Count(now, "\n")) {
			shown = now
			err := a.show(func(p *page) {
				p.say(0, plain, "Writes are not paused yet. Waiting for %s to finish: %s",
					phrase.Count(len(reply.Transactions), "transaction"),
					strings.Join(reply.Transactions, ", "))
			})
			if err != nil {
				return err
			}
		}
		if !pause(ctx, transactionsEvery) {
			return ctx.Err()
		}
	}
}
