package mysql

import (
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// noteGroup adds the parts for members to the next readings. It returns whether that is a change.
func (s *session) noteGroup(r *dialect.Reading) bool {
	if r.State.ManagedBy == s.group {
		return false
	}
	s.group, s.batches = r.State.ManagedBy, [2]*batch{}
	if s.group == topology.Galera {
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

func (a *actor) awaitTransactions(ctx context.Context, step model.Step) error {
	return a.finish(ctx, step.GracePeriod.D(), step.ProxiesAreIdle)
}

// endClients ends all sessions of applications. It lets running statements answer first. With a
// Drain, it ends none if the group elects another primary within that time.
func (a *actor) endClients(ctx context.Context, step model.Step) error {
	for began := time.Now(); time.Since(began) < step.GracePeriod.D() && async.Sleep(ctx, pollMost); {
		if r, err := a.read(ctx); err == nil && r.State.Member != nil && r.State.Member.Primary != r.State.ServerUUID {
			return nil
		}
	}
	a.planned = true
	if step.GracePeriod == 0 { // during an election, the server rejects the queries of endAll
		if err := a.endAll(ctx); err != nil {
			return err
		}
	}
	_, err := a.endSessions(ctx, a.session) // a session that was reading could write next
	return err
}

func (a *actor) electPrimary(ctx context.Context, _ model.Step) error {
	r, err := a.read(ctx)
	if err != nil || (r.State.Member != nil && r.State.Member.Primary == r.State.ServerUUID) {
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

func (a *actor) awaitMember(ctx context.Context, step model.Step) error {
	return a.untilGroupAnswers(ctx, step.SourceID, func(kind string) error {
		_, err := a.session.Query(ctx, dialect.CausalRead(kind, "SELECT COUNT(*) FROM "+testTable))
		return a.fail(sqltext.Plain("causal read"), err)
	})
}
