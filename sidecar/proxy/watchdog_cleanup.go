package proxy

import (
	"context"
	"time"
)

// cleanup is how far the watchdog has ended the temporary changes of a sidecar.
type cleanup struct {
	of      time.Duration // the last sign of life of that sidecar
	isDone  bool
	retryAt time.Duration
}

// endTemporaryChanges ends what a dead or hung sidecar has changed for a switchover. Its time limit
// is short, so that it delays no confirmation and no fence.
func (w *Watchdog) endTemporaryChanges(ctx context.Context) {
	c, now := &w.cleanup, w.Clock().Boot
	if c.of != w.record.At.Boot {
		*c = cleanup{of: w.record.At.Boot}
	}
	isGone := w.isSidecarSilent() && len(w.clusters) > 0
	if !isGone || c.isDone || now < c.retryAt {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(w.ttl()/4, watchdogStatement))
	defer cancel()
	isDone, err := w.Proxy.EndTemporaryChanges(ctx)
	c.isDone, c.retryAt = isDone && err == nil, now+watchdogRetry
	if err != nil {
		w.Log.Debug("temporary change not ended", "error", err)
	}
}
