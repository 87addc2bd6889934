package proxy

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/remora-ha/remora/internal/async"
)

// Clients controls the client sessions of a ProxySQL that is about to end. The changes last until
// then.
type Clients interface {
	// CountClients counts all sessions, and those that are running a statement.
	CountClients(ctx context.Context) (all, running int, err error)
	// CloseIdleClients closes each session that has been idle for a time outside of a transaction.
	CloseIdleClients(ctx context.Context, idle time.Duration) error
	// HoldStatements lets running statements end, and prevents that new ones commit.
	HoldStatements(ctx context.Context) error
}

// idleTimes are tried one after the other. A short one can close a connection between a pool's
// check and the next statement, and HikariCP does not check within 500 ms of the last use. So only
// sessions that are never idle for longer get the short ones.
var idleTimes = []time.Duration{time.Second, 200 * time.Millisecond, 50 * time.Millisecond, 10 * time.Millisecond, 0}

const clientPoll = 100 * time.Millisecond

// Disconnect closes the client connections of a proxy while they are idle, within a time limit.
// In the last sixth of that time, the remaining sessions can only finish their running statements.
// So the end of ProxySQL does not lose the answer to a commit, unless a statement takes longer.
func Disconnect(ctx context.Context, c Clients, limit time.Duration, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began, share := time.Now(), limit/time.Duration(len(idleTimes)+1)
	for {
		step := int(time.Since(began) / share)
		if step >= len(idleTimes) {
			return finishStatements(ctx, c, log)
		}
		isDone, err := closeIdle(ctx, c, idleTimes[step], began.Add(time.Duration(step+1)*share))
		switch {
		case isDone || isRefused(err):
			return nil
		case err != nil && !async.Sleep(ctx, clientPoll): // the admin interface of a busy proxy can time out
			return err
		}
	}
}

// closeIdle returns true as soon as no client is left, or false at a given time.
func closeIdle(ctx context.Context, c Clients, idle time.Duration, until time.Time) (isDone bool, _ error) {
	if err := c.CloseIdleClients(ctx, idle); err != nil {
		return false, err
	}
	for time.Now().Before(until) {
		if all, _, err := c.CountClients(ctx); err != nil || all == 0 {
			return err == nil, err
		}
		if !async.Sleep(ctx, clientPoll) {
			return false, ctx.Err()
		}
	}
	return false, nil
}

func finishStatements(ctx context.Context, c Clients, log *slog.Logger) error {
	if err := c.HoldStatements(ctx); err != nil {
		return err
	}
	for async.Sleep(ctx, clientPoll) {
		if all, running, err := c.CountClients(ctx); err == nil && running == 0 {
			log.Warn("disconnecting busy clients", "sessions", all)
			return nil
		}
	}
	return errors.New("statements may still be running; increase agent.leave_timeout")
}
