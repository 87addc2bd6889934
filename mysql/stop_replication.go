package mysql

import (
	"context"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/dialect"
)

// killWait limits the wait for the end of a killed SQL thread, which rolls back.
const killWait = 5 * time.Second

// stopReplica stops both threads of the default channel.
func (a *actor) stopReplica(ctx context.Context, _ model.Step) error {
	r, err := a.read(ctx)
	if err != nil {
		return err
	}
	if c := r.DefaultChannel(); c != nil && (c.IO != topology.ThreadNo || c.SQL != topology.ThreadNo) {
		return a.stopBoth(ctx, r, *c)
	}
	return nil
}

// stopBoth stops both threads of c.
//
// If the SQL thread of MySQL has received only a part of a transaction, STOP waits a minute for the
// rest and blocks all other statements for the channel. The rest does not arrive, because the
// receiver is stopped. So stopBoth kills the thread first, which rolls the part back. Nothing is
// lost: an incomplete transaction does not count as received.
func (a *actor) stopBoth(ctx context.Context, r *dialect.Reading, c dialect.Channel) error {
	if err := a.queueStopOfBoth(ctx, r, c); err != nil {
		return err
	}
	return a.do(ctx)
}

// queueStopOfBoth is stopBoth, but leaves the last statements to the next request.
func (a *actor) queueStopOfBoth(ctx context.Context, r *dialect.Reading, c dialect.Channel) error {
	if r.State.Flavor == string(gtid.MySQL) && c.SQL == topology.ThreadYes &&
		(c.IO != topology.ThreadNo || c.PartialTransaction) {
		var err error
		if r, c, err = a.withoutReceiver(ctx, c); err != nil {
			return err
		}
		for end := time.Now().Add(killWait); readsIncompleteTransaction(r, c) && time.Now().Before(end); {
			async.Sleep(ctx, pollFirst)
			if r, c, err = a.withoutReceiver(ctx, c); err != nil {
				return err
			}
		}
		if c.PartialTransaction && c.SQL == topology.ThreadYes && c.AppliedAll() {
			a.killApplier(ctx, c)
		}
	}
	a.queueStop(r, c, a.session.Dialect.Stop(c.Channel), killedThreadTimeout)
	return nil
}

// readsIncompleteTransaction reports whether the SQL thread has only the rest of such a transaction
// left to read. killApplier can recognize the thread only after that.
func readsIncompleteTransaction(r *dialect.Reading, c dialect.Channel) bool {
	isReading := c.SQL == topology.ThreadYes && !c.AppliedAll()
	return c.PartialTransaction && isReading && r.State.HasApplied(c.Received)
}

// queueIdleStop is queueStopOfBoth for a channel whose source is read-only. If everything is
// applied, no transaction can be incomplete, and one statement is sufficient: clients are waiting
// for the new primary.
func (a *actor) queueIdleStop(ctx context.Context, r *dialect.Reading, c dialect.Channel) error {
	if c.IO == topology.ThreadYes && !c.PartialTransaction && c.AppliedAll() && r.State.HasApplied(c.Received) {
		a.queueStop(r, c, a.session.Dialect.Stop(c.Channel), killedThreadShortTimeout)
		return nil
	}
	return a.queueStopOfBoth(ctx, r, c)
}

// withoutReceiver stops the IO thread of c if it runs, and returns the new state of c.
func (a *actor) withoutReceiver(ctx context.Context, c dialect.Channel) (*dialect.Reading, dialect.Channel, error) {
	if c.IO != topology.ThreadNo {
		if err := a.do(ctx, a.session.Dialect.StopReceiver(c.Channel)); err != nil {
			return nil, c, err
		}
	}
	r, err := a.read(ctx)
	if err != nil {
		return nil, c, err
	}
	if now := r.ChannelNamed(c.Channel); now != nil {
		return r, *now, nil
	}
	return nil, c, a.failed("the server no longer replicates from %s, because someone else removed the channel",
		c.Addr)
}

// killApplier kills the SQL thread if it is the only one that has applied everything, and waits for
// its end. It ignores errors, because STOP will return them.
func (a *actor) killApplier(ctx context.Context, c dialect.Channel) {
	list, err := a.processes(ctx, a.session)
	if err != nil {
		return
	}
	var appliers []int
	for _, line := range list {
		if line["User"] == "system user" && strings.Contains(line["State"], "has read all relay log") {
			appliers = append(appliers, line.Integer("Id"))
		}
	}
	if len(appliers) != 1 {
		return
	}
	if err := a.do(ctx, a.session.Dialect.Kill(uint64(appliers[0]))); err != nil {
		a.log.Warn("cannot kill SQL thread", "error", err,
			"effect", "stopping replication may take up to a minute, because the SQL thread is waiting for the "+
				"rest of a transaction", "solution", "grant SYSTEM_USER")
		return
	}
	a.log.Info("SQL thread killed during incomplete transaction", "channel", c.Channel)
	for deadline := time.Now().Add(killWait); time.Now().Before(deadline); {
		r, err := a.read(ctx)
		if err != nil || !async.Sleep(ctx, pollFirst) {
			return
		}
		if now := r.ChannelNamed(c.Channel); now != nil && now.SQL != topology.ThreadYes {
			return
		}
	}
}
