package binlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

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

func (l *Logs) definitions() definitions { return definitions{server: l.Server, flavor: l.Flavor} }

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
	// errTornEnd is returned if a file ends within an event that was never committed.
	errTornEnd = errors.New("a crash has interrupted the last write to the file")
	// errNoBinlogs is returned for a server without binary logs.
	errNoBinlogs = errors.New("the server has no binary logs")
)

// read passes all transactions to a reader, from the binary log with the first wanted one on.
func (l *Logs) read(ctx context.Context, r *transactionReader, start func(before gtid.Set)) (Search, error) {
	files, err := l.filesWith(ctx, r.want)
	if err != nil {
		return Search{}, err
	}
	before := files[0].before
	start(before)
	r.coming, r.seen = files, before
	for err = errTornEnd; errors.Is(err, errTornEnd); {
		err = l.readFrom(ctx, r.coming[0].name, r)
	}
	return Search{Purged: r.want.Intersect(before), Found: r.found, BeforeCrash: r.last.found}, err
}

func (l *Logs) readFrom(ctx context.Context, file string, r *transactionReader) error {
	s, err := l.open(ctx, file)
	if err == nil {
		defer s.close()
		err = r.readAll(ctx, s)
	}
	if err != nil {
		return failedFrom(ctx, file, err)
	}
	return nil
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

// logFile is a binary log, with the transactions before it.
type logFile struct {
	name   string
	before gtid.Set
}

// filesWith returns the binary logs from the newest one that begins before all wanted transactions,
// or from the oldest one.
func (l *Logs) filesWith(ctx context.Context, want gtid.Set) (files []logFile, err error) {
	const list = "SHOW BINARY LOGS"
	results, err := l.Server.Query(ctx, list)
	if err == nil && len(results) != 1 {
		err = fmt.Errorf("%w: expected 1 result set but received %d", sqltext.ErrMalformed, len(results))
	}
	if err != nil {
		return nil, &Error{list, err}
	}
	if len(results[0]) == 0 {
		return nil, errNoBinlogs
	}
	for _, line := range slices.Backward(results[0]) {
		file := logFile{name: line["Log_name"]}
		file.before, err = l.startOf(ctx, file.name)
		if err != nil {
			return nil, failedFrom(ctx, file.name, err)
		}
		files = append(files, file)
		if want.Intersect(file.before).Empty() {
			break
		}
	}
	slices.Reverse(files)
	return files, nil
}

func (l *Logs) startOf(ctx context.Context, file string) (gtid.Set, error) {
	s, err := l.open(ctx, file)
	if err != nil {
		return gtid.Set{}, err
	}
	defer s.close()
	return s.start()
}
