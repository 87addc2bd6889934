package mysql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// watchFunc waits for the answer to a request and returns it. Meanwhile it may end what delays the
// request, through another session. done has a buffer for the answer.
type watchFunc func(ctx context.Context, done <-chan error) error

// queue adds statements to the next call of do or read. It omits empty ones.
func (a *actor) queue(statements ...sqltext.Statement) {
	a.queued = append(a.queued, xslices.Filter(statements, func(st sqltext.Statement) bool { return st.SQL != "" })...)
}

// do sends statements while the step may continue, until one fails. Errors contain the statement.
func (a *actor) do(ctx context.Context, statements ...sqltext.Statement) error {
	a.queue(statements...)
	_, _, err := a.flush(ctx, "", nil)
	return err
}

// read returns the state of the server after the queued statements. The same request contains the
// queries, see [session.Session.QueryOne].
func (a *actor) read(ctx context.Context, queries ...string) (*dialect.Reading, error) {
	if len(a.queued) > 0 {
		return a.flushAndRead(ctx, a.session.Batch(), nil, queries)
	}
	r, err := a.readAfter(ctx, "", queries...)
	return r, a.fail(sqltext.Plain("status query"), err)
}

// readAfter is [session.Session.ReadAfter] for a step without queued statements.
func (a *actor) readAfter(ctx context.Context, first string, queries ...string) (*dialect.Reading, error) {
	r, err := a.session.ReadAfter(ctx, first, queries...)
	return a.noteReading(r), err
}

// readAll is read with the rare parts, so that it can replace a probe. watch may be nil.
func (a *actor) readAll(ctx context.Context, watch watchFunc, queries ...string) (*dialect.Reading, error) {
	r, err := a.flushAndRead(ctx, a.session.NewBatch(true), watch, queries)
	if err == nil {
		a.result = session.StepResult{Reading: r, At: time.Now()}
	}
	return r, err
}

func (a *actor) flushAndRead(ctx context.Context, b *session.Batch, watch watchFunc, queries []string) (*dialect.Reading,
	error) {
	results, queryErr, err := a.flush(ctx, session.Join(append([]string{b.Text}, queries...)...), watch)
	if err != nil {
		return nil, err
	}
	r, err := a.session.Parse(ctx, b, queries, results, queryErr)
	return a.noteReading(r), a.fail(sqltext.Plain("status query"), err)
}

// noteReading keeps the reading of a replica as the result of the step.
func (a *actor) noteReading(r *dialect.Reading) *dialect.Reading {
	a.result = session.StepResult{}
	if r != nil && r.State.IsReplica() {
		a.result = session.StepResult{Reading: r, At: time.Now()}
	}
	return r
}

// flush sends the queued statements, and queries with the last one. With the leader's lock that is
// one request. Otherwise each statement follows its own check of the leadership. queryErr is the
// error of the queries after all statements have succeeded.
func (a *actor) flush(ctx context.Context, queries string, watch watchFunc) (results []sqltext.Result, queryErr,
	err error) {
	statements := a.queued
	a.queued = nil
	if a.isStep { // another leader may continue the plan; other steps can have open transactions
		defer a.session.DiscardIfCancelled()()
	}
	for len(statements) > 1 && !a.session.HasLock {
		if _, _, err := a.send(ctx, statements[:1], "", watch); err != nil {
			return nil, nil, err
		}
		statements = statements[1:]
	}
	if len(statements) == 0 && queries != "" {
		results, queryErr = a.session.Query(ctx, queries)
	}
	if len(statements) == 0 {
		return results, queryErr, nil
	}
	return a.send(ctx, statements, queries, watch)
}

// send sends one request.
func (a *actor) send(ctx context.Context, statements []sqltext.Statement, queries string,
	watch watchFunc) (results []sqltext.Result, queryErr, err error) {
	if err := a.allowed(ctx); err != nil {
		return nil, nil, a.fail(statements[0], err)
	}
	a.result = session.StepResult{}
	text, isAlone := statements[0].SQL, len(statements) == 1 && queries == ""
	if !isAlone { // the server stops at the first error, and the number of results shows where
		text = session.Join(xslices.Join(statements, ";", func(st sqltext.Statement) string { return st.SQL + ";SELECT 1" }),
			queries)
	}
	began := time.Now()
	results, err = a.exchange(ctx, text, watch)
	a.log.Debug("statements sent", "first", statements[0].Redacted, "count", len(statements), "took", time.Since(began))
	if isAlone && err == nil {
		return nil, nil, nil
	}
	if !isAlone && len(results) >= len(statements) {
		return results[len(statements):], err, nil
	}
	rest := statements[min(len(results), len(statements)-1):]
	failed := rest[0]
	switch client.ErrorNumber(err) {
	case 0: // any of them may be running
		failed = sqltext.Plain("%s", xslices.Join(rest, "; ", func(st sqltext.Statement) string { return st.Redacted }))
		a.noteUnanswered(a.session, failed, err)
	case client.SyntaxError: // its message quotes the rest of the request
		if slices.ContainsFunc(rest, func(st sqltext.Statement) bool { return st.SQL != st.Redacted }) {
			failed.SQL = text
		}
	}
	return nil, nil, a.fail(failed, cmp.Or(err, sqltext.ErrMalformed))
}

// exchange sends a text and returns its results. watch may be nil.
func (a *actor) exchange(ctx context.Context, text string, watch watchFunc) (results []sqltext.Result, err error) {
	if watch == nil {
		return a.session.Query(ctx, text)
	}
	done := make(chan error, 1)
	go func(s *session.Session) {
		var err error
		results, err = s.Query(ctx, text)
		done <- err
	}(a.session)
	err = watch(ctx, done)
	return results, err
}

// askAhead sends queries in one request, see [session.Session.QueryOne].
func (a *actor) askAhead(ctx context.Context, queries ...string) {
	results, _ := a.session.Query(ctx, session.Join(slices.Clone(queries)...))
	a.session.KeepAnswers(queries, results[:min(len(results), len(queries))])
}

// allow returns a time limit for this server, see [topology.Allow].
func (a *actor) allow(limit time.Duration) time.Duration {
	return max(topology.Allow(limit, a.limits.RoundTrip), a.cfg.MinTimeout.D())
}

// firstLook is how long a request may take before the step looks for sessions that delay it.
func (a *actor) firstLook() time.Duration { return a.cfg.KillAfter.D() + a.limits.RoundTrip.D() }
