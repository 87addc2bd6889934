package proxy

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// oneClient is a session that pauses between its statements.
type oneClient struct {
	pause     time.Duration
	runsUntil time.Time
	failures  int // of the next requests

	isClosed, isHeld bool
}

func (c *oneClient) CountClients(context.Context) (all, running int, err error) {
	switch {
	case c.isClosed:
		return 0, 0, nil
	case time.Now().Before(c.runsUntil):
		return 1, 1, nil
	}
	return 1, 0, nil
}

func (c *oneClient) CloseIdleClients(_ context.Context, idle time.Duration) error {
	c.failures--
	if c.failures >= 0 {
		return context.DeadlineExceeded
	}
	c.isClosed = c.pause > idle
	return nil
}

func (c *oneClient) HoldStatements(context.Context) error {
	c.isHeld = true
	return nil
}

func TestClientsAreDisconnectedAsGentlyAsPossible(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		client       oneClient
		runs, took   time.Duration
		holds, fails bool
	}{
		"an idle client":         {client: oneClient{pause: time.Minute}},
		"a slow admin interface": {client: oneClient{pause: time.Minute, failures: 10}, took: s},
		"a busy client":          {client: oneClient{pause: s / 10}, took: 20 * s},
		"a client without pause": {took: 50*s + clientPoll, holds: true},
		"a long statement":       {runs: 55 * s, took: 55 * s, holds: true},
		"an endless statement":   {runs: time.Hour, took: 60 * s, holds: true, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, began := tt.client, time.Now()
			c.runsUntil = began.Add(tt.runs)
			err := Disconnect(t.Context(), &c, time.Minute, slog.New(slog.DiscardHandler))
			if took := time.Since(began); took != tt.took || c.isHeld != tt.holds || (err != nil) != tt.fails {
				t.Errorf("%s: %v after %s; statements held: %t", name, err, took, c.isHeld)
			}
		})
	}
}
