package mysql

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/mysql/dialect"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// A killed IO thread needs time to end, or to reach the point where the signal of STOP wakes it. On
// a busy host that takes several time slices. A missed signal costs two seconds if the source
// hangs, but only a few round trips if it responds.
const (
	killedThreadTimeout      = 100 * time.Millisecond
	killedThreadShortTimeout = 5 * time.Millisecond
)

// stop sends a statement that stops the receiver of c, without waiting for a source that does not
// answer.
//
// The IO thread of a semi-sync replica contacts its source before it ends, and STOP waits for it.
// STOP would interrupt this with a signal, but sends it too early. So stop kills the thread first:
// when STOP is executed, the thread has ended, or the signal interrupts it.
func (a *actor) stop(ctx context.Context, r *dialect.Reading, c dialect.Channel, st sqltext.Statement) error {
	a.killReceiver(ctx, r, c, killedThreadTimeout)
	return a.do(ctx, st)
}

// killReceiver kills the IO thread if it is the only one and could delay STOP, and gives it time to
// end. It ignores errors, because STOP will return them.
func (a *actor) killReceiver(ctx context.Context, r *dialect.Reading, c dialect.Channel, timeout time.Duration) {
	if !a.session.dialect.KillReceiverFirst(r) || c.IO != topology.ThreadYes {
		return
	}
	list, err := a.processes(ctx, a.session)
	if err != nil {
		return
	}
	var receivers []int
	for _, line := range list {
		if line["Command"] == "Slave_IO" {
			receivers = append(receivers, line.Integer("Id"))
		}
	}
	if len(receivers) != 1 || a.do(ctx, a.session.dialect.Kill(uint64(receivers[0]))) != nil {
		return
	}
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		r, err := a.session.read(ctx)
		if err != nil || len(r.Channels) == 0 || r.Channels[0].IO != topology.ThreadYes ||
			!async.Sleep(ctx, time.Millisecond) {
			return
		}
	}
}

// stopReceiving stops only the IO thread that receives from step.Source. From then on the server
// acknowledges nothing to that source, and receives nothing from it. The plan relies on that only
// after the next reading of the server.
//
// It first starts the SQL thread if that is stopped; [dialect.Dialect.KeepRelayLog] describes what
// happens if both are stopped. If the SQL thread stopped with an error, stopReceiving changes
// nothing, so that the relay log is not lost.
func (a *actor) stopReceiving(ctx context.Context, step failover.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	for _, c := range r.Channels {
		if c.Addr != step.Source || c.IO == topology.ThreadNo {
			continue
		}
		if c.SQL != topology.ThreadYes {
			if c.SQLErrno != 0 {
				return a.stoppedAtError(c)
			}
			if err := a.startApplier(ctx, r, c); err != nil {
				return err
			}
		}
		if err := a.stop(ctx, r, c, a.session.dialect.StopReceiver(c.Channel)); err != nil {
			return err
		}
	}
	return nil
}
