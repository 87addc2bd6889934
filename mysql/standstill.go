package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// stopReplication stops all replication. It returns the channels that were running, with their
// former threads, also after an error.
func (a *actor) stopReplication(ctx context.Context, r *dialect.Reading) (stood []dialect.Channel, err error) {
	for _, c := range r.Channels {
		if c.IO == topology.ThreadNo && c.SQL == topology.ThreadNo {
			continue
		}
		stood = append(stood, c)
		if err := a.stopBoth(ctx, r, c); err != nil {
			return stood, err
		}
	}
	return stood, nil
}

// restartReplication starts the stopped channels again after a step that did not begin, and adds
// this to its error. It does not start a channel of which only one thread was running.
func (a *actor) restartReplication(ctx context.Context, stood []dialect.Channel, why error) error {
	if len(stood) == 0 {
		return why
	}
	var starts []sqltext.Statement
	var words []string
	for _, c := range stood {
		if c.IO == topology.ThreadNo || c.SQL == topology.ThreadNo {
			words = append(words, fmt.Sprintf(
				"Remora stopped replication from %s for this operation and did not restart it, because only one of its "+
					"threads had been running; start the threads that you need", c.Addr))
			continue
		}
		starts = append(starts, a.session.Dialect.Start(c.Channel))
		words = append(words, fmt.Sprintf("Remora stopped replication from %s for this operation and then "+
			"restarted it", c.Addr))
	}
	if err := a.doSeparately(ctx, starts...); err != nil {
		return fmt.Errorf("%w; Remora stopped replication for this operation and could not restart it: %w", why, err)
	}
	return fmt.Errorf("%w; %s", why, strings.Join(words, "; "))
}

// doSeparately sends statements over another connection, also if ctx has ended.
func (a *actor) doSeparately(ctx context.Context, statements ...sqltext.Statement) error {
	if len(statements) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.cfg.StepTimeout.D())
	defer cancel()
	other := &actor{op: a.op, addr: a.addr, cfg: a.cfg, confirm: a.confirm, lost: a.lost, log: a.log}
	if err := other.connect(ctx); err != nil {
		return other.fail(sqltext.Statement{}, err)
	}
	defer func() { other.session.Close() }()
	defer other.cleanUp(ctx)
	var all error
	for _, st := range statements {
		all = errors.Join(all, other.do(ctx, st))
	}
	return all
}
