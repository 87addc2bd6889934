package mysql

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/mysql/client"
	"github.com/remora-ha/remora/internal/mysql/dialect"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// revokedTable contains the epochs below which Galera confirms no route.
const revokedTable = "remora.revoked"

// noteGroup adds the parts for members to the next readings. It returns whether that is a change.
func (s *session) noteGroup(r *dialect.Reading) bool {
	if r.State.ManagedBy == s.group {
		return false
	}
	if s.group, s.batches = r.State.ManagedBy, [2]*batch{}; s.group == topology.Galera {
		s.prelude = dialect.NoCausalReads
	}
	return true
}

// readAgain repeats a reading with other parts. A server cannot cause that twice in a row.
func (s *session) readAgain(ctx context.Context) (*dialect.Reading, error) {
	if s.isRepeating {
		return nil, fmt.Errorf("the server keeps changing its group: %w", sqltext.ErrMalformed)
	}
	s.isRepeating = true
	defer func() { s.isRepeating = false }()
	return s.read(ctx)
}

func (a *actor) awaitTransactions(ctx context.Context, step failover.Step) error {
	return a.finish(ctx, step.Drain.D(), step.ProxiesDrained)
}

// endClients ends all sessions of applications. It lets running statements answer first. With a
// Drain, it ends none if the group elects another primary within that time.
func (a *actor) endClients(ctx context.Context, step failover.Step) error {
	for began := time.Now(); time.Since(began) < step.Drain.D() && async.Sleep(ctx, pollMost); {
		if r, err := a.read(ctx); err == nil && r.State.Member != nil && r.State.Member.Primary != r.State.ServerUUID {
			return nil
		}
	}
	if a.planned = true; step.Drain == 0 { // during an election, the server rejects the queries of endAll
		if err := a.endAll(ctx); err != nil {
			return err
		}
	}
	_, err := a.endSessions(ctx, a.session) // a session that was reading could write next
	return err
}

func (a *actor) electPrimary(ctx context.Context, _ failover.Step) error {
	r, err := a.read(ctx)
	if err != nil || r.State.Member != nil && r.State.Member.Primary == r.State.ServerUUID {
		return err
	}
	return a.do(ctx, sqltext.Plain("%s", dialect.Elect(r, 1)))
}

// untilGroupAnswers repeats a request that the group can abort while it changes its view. It gives
// up if the server is outside of the majority, or if it is known that the server cannot become the
// writer. `old` is the primary of Group Replication that the next election replaces.
func (a *actor) untilGroupAnswers(ctx context.Context, old string, request func(kind string) error) error {
	for awaitsElection := false; ; async.Sleep(ctx, finishPoll) {
		r, err := a.read(ctx)
		if err != nil && awaitsElection && ctx.Err() != nil {
			return a.failed("the group has not made it the primary in time; see the error logs of the members")
		} else if err != nil {
			return err
		}
		m := r.State.Member
		switch {
		case m == nil || m.State == topology.Outside:
			return a.failed("it is not part of a majority")
		case m.Primary != "" && m.Primary != old && m.Primary != r.State.ServerUUID:
			return a.failed("the group has elected another member")
		case r.State.WhyNoWriter(m.Group) != nil && r.State.ManagedBy == topology.Galera:
			return a.failed("it %s", r.State.WhyNoWriter(m.Group))
		case r.State.WhyNoWriter(m.Group) != nil:
			awaitsElection = true
			async.Sleep(ctx, pollMost-finishPoll)
			continue
		}
		if err = request(r.State.ManagedBy); !client.IsAbortedByGroup(err) {
			return err
		}
	}
}

func (a *actor) awaitMember(ctx context.Context, step failover.Step) error {
	return a.untilGroupAnswers(ctx, step.SourceID, func(kind string) error {
		_, err := a.session.Query(ctx, dialect.CausalRead(kind, "SELECT COUNT(*) FROM "+testTable))
		return a.fail(sqltext.Plain("causal read"), err)
	})
}

// revokeRoutes commits the epoch, and waits until the earlier confirmations have expired. A late
// statement of a former leader adds an epoch that all later routes exceed.
func (a *actor) revokeRoutes(ctx context.Context, step failover.Step) error {
	insert := sqltext.Plain("INSERT IGNORE INTO %s VALUES (%d)", revokedTable, step.Epoch)
	err := a.untilGroupAnswers(ctx, "", func(string) error {
		err := a.do(ctx, insert)
		if client.IsMissingTable(err) {
			err = a.do(ctx, sqltext.Plain("CREATE DATABASE IF NOT EXISTS remora"), sqltext.Plain(
				"CREATE TABLE IF NOT EXISTS %s (epoch BIGINT UNSIGNED PRIMARY KEY) ENGINE=InnoDB", revokedTable), insert)
		}
		return err
	})
	if err == nil && !async.Sleep(ctx, step.Drain.D()) {
		return a.fail(insert, ctx.Err())
	}
	return err
}

// Revoked returns the epoch below which the leader has revoked all routes of a Galera cluster; 0 if
// it has revoked none. The answer includes all that the cluster has committed before the call. It
// needs a successful probe before it.
func (p *Prober) Revoked(ctx context.Context) (uint64, error) {
	select {
	case <-p.turn:
		defer p.done()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if p.session == nil {
		return 0, errors.New("the connection has ended")
	}
	p.session.prelude = dialect.NoCausalReads
	res, err := p.session.Query(ctx, dialect.CausalRead(topology.Galera,
		"SELECT COALESCE(MAX(epoch), 0) AS epoch FROM "+revokedTable))
	switch {
	case client.IsMissingTable(err): // the server has waited before it looked for the table
		return 0, nil
	case err != nil || len(res) != 1:
		return 0, fmt.Errorf("read %s: %w", revokedTable, errors.Join(err, sqltext.ErrMalformed))
	}
	return strconv.ParseUint(res[0].First()["epoch"], 10, 64)
}
