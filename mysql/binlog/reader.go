package binlog

import (
	"context"
	"errors"
	"fmt"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Logs are the binary logs of a server.
type Logs struct {
	User   string
	Login  login.Options // Login.Server is the address
	Flavor gtid.Flavor
	Server querier
}

// querier sends one or more statements to the server and returns their results.
type querier interface {
	Query(ctx context.Context, statements string) ([]sqltext.Result, error)
}

// A consumer gets transactions in their order in the binary logs.
type consumer interface {
	// begin returns whether the consumer reads the changes of a transaction.
	begin(t *transaction, from *stream) (reads bool, err error)
	add(ctx context.Context, t *transaction, c *change) error
	end(t *transaction) error
}

// Search is the result of looking for a set of transactions.
type Search struct {
	// Purged are those before the oldest binary log.
	Found, Purged gtid.Set
	// BeforeCrash are the found ones that may all have been waiting for a replica when the server
	// crashed.
	BeforeCrash gtid.Set
}

// Error is a failure to read a binary log.
type Error struct {
	What string // a statement, or a description
	Err  error
}

// Error implements error.
func (e *Error) Error() string { return e.What + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

var (
	// ErrTooLarge is returned if an event, a transaction or the output exceeds its size limit.
	ErrTooLarge = errors.New("the size limit was exceeded")
	// errNoBinlogs is returned for a server without binary logs.
	errNoBinlogs = errors.New("the server has no binary logs")
)

// read passes all transactions to a reader, from the binary log with the first wanted one on.
func (l *Logs) read(ctx context.Context, r *transactionReader, start func(before gtid.Set)) (Search, error) {
	file, before, err := l.firstFileWith(ctx, r.want)
	if err != nil {
		return Search{}, err
	}
	start(before)
	s, err := l.open(ctx, file)
	if err != nil {
		return Search{}, failedFrom(ctx, file, err)
	}
	defer s.close()
	if err = r.readAll(ctx, s); err != nil {
		err = failedFrom(ctx, file, err)
	}
	return Search{Purged: r.want.Intersect(before), Found: r.found, BeforeCrash: r.last.found}, err
}

// failedFrom adds the first file to an error that does not say what was read.
func failedFrom(ctx context.Context, file string, err error) error {
	var known *Error
	var obstacle *Obstacle
	switch {
	case errors.As(err, &known), errors.As(err, &obstacle):
		return err
	case ctx.Err() != nil:
		err = ctx.Err()
	}
	return &Error{"binary logs from " + file + " on", err}
}

// firstFileWith finds the newest binary log that begins before all wanted transactions, or the
// oldest one. It also returns the set of transactions before that file.
func (l *Logs) firstFileWith(ctx context.Context, want gtid.Set) (file string, before gtid.Set, err error) {
	const list = "SHOW BINARY LOGS"
	results, err := l.Server.Query(ctx, list)
	if err == nil && len(results) != 1 {
		err = fmt.Errorf("%w: expected 1 result set but received %d", sqltext.ErrMalformed, len(results))
	}
	if err != nil {
		return "", before, &Error{list, err}
	}
	if len(results[0]) == 0 {
		return "", before, errNoBinlogs
	}
	for n := len(results[0]) - 1; n >= 0; n-- {
		file = results[0][n]["Log_name"]
		if before, err = l.startOf(ctx, file); err != nil {
			return "", before, failedFrom(ctx, file, err)
		}
		if want.Intersect(before).Empty() {
			break
		}
	}
	return file, before, nil
}

func (l *Logs) startOf(ctx context.Context, file string) (gtid.Set, error) {
	s, err := l.open(ctx, file)
	if err != nil {
		return gtid.Set{}, err
	}
	defer s.close()
	return s.start()
}
