// Package sample schedules the slow readings of servers, and keeps their last results. So no probe
// and no decision waits for such a reading. All sources follow the same rules:
//
//   - A routine reading does not start while another reading of that server runs.
//   - After an error, the last value stays.
//   - After a restart of the server, the next reading is due at once.
package sample

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

// Sample is the last result of a source on one server. The zero value means that there is none.
type Sample[T any] struct {
	// Value is from the last reading without an error.
	Value T
	// At is when the last reading began, and Took how long it lasted.
	At   time.Time
	Took time.Duration
	// BootID is the boot ID that the server had before that reading; empty if it was unknown.
	BootID string
	// Err is the error of that reading. FailingFor is the time from the first of the consecutive
	// errors to At.
	Err        error
	FailingFor time.Duration
}

// ErrNoResult is returned by a [Read] that has learned nothing. The sample stays unchanged.
var ErrNoResult = errors.New("the reading has no result")

// Read reads one server until ctx ends.
type Read[T any] func(ctx context.Context) (T, error)

// Source declares how one kind of value is sampled. K identifies a server.
type Source[K comparable, T any] struct {
	// Every returns the time from the beginning of a reading to that of the next one.
	Every func(last Sample[T]) time.Duration
	// Limit limits one reading. With zero, the reading limits itself.
	Limit time.Duration
	// Merge returns the value to store, if that depends on the value before. It may be nil, and must
	// not call the sampler.
	Merge func(last, next T) T
	// Stored is called after each change of a sample by a reading. It may be nil.
	Stored func(K, Sample[T])
}

// Sampler keeps the samples of one source. It is safe for concurrent use.
type Sampler[K comparable, T any] struct {
	source     Source[K, T]
	background sync.WaitGroup

	mu      sync.Mutex
	servers map[K]*server[T]
}

type server[T any] struct {
	last    Sample[T]
	running int
	// changes counts the calls of Outdate, and sampledAfter is that number for the last reading.
	changes, sampledAfter int
}

// reading is a reading that has begun.
type reading[T any] struct {
	server  *server[T]
	changes int
	sample  Sample[T]
}

func (srv *server[T]) begin(bootID string) *reading[T] {
	srv.running++
	return &reading[T]{server: srv, changes: srv.changes, sample: Sample[T]{At: time.Now(), BootID: bootID}}
}

// New returns a sampler without samples.
func New[K comparable, T any](source Source[K, T]) *Sampler[K, T] {
	return &Sampler[K, T]{source: source, servers: map[K]*server[T]{}}
}

// Last returns the sample of a server.
func (s *Sampler[K, T]) Last(key K) Sample[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if srv := s.servers[key]; srv != nil {
		return srv.last
	}
	return Sample[T]{}
}

// All returns the samples of all servers that have been read.
func (s *Sampler[K, T]) All() map[K]Sample[T] { return s.Where(func(T) bool { return true }) }

// Where returns the samples whose values meet a condition.
func (s *Sampler[K, T]) Where(meets func(T) bool) map[K]Sample[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[K]Sample[T]{}
	for key, srv := range s.servers {
		if !srv.last.At.IsZero() && meets(srv.last.Value) {
			all[key] = srv.last
		}
	}
	return all
}

// Refresh starts a reading in the background if one is due. It never waits. The result is a channel
// that is closed when this reading has ended, or at once if none was started.
func (s *Sampler[K, T]) Refresh(ctx context.Context, key K, bootID string, read Read[T]) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	srv := s.server(key)
	isOutdated := srv.last.At.IsZero() || srv.last.BootID != bootID || srv.sampledAfter != srv.changes
	isDue := isOutdated || time.Since(srv.last.At) >= s.source.Every(srv.last)
	if srv.running > 0 || !isDue {
		return closed
	}
	r := srv.begin(bootID)
	ended := make(chan struct{})
	s.background.Go(func() {
		defer close(ended)
		s.read(ctx, key, r, read)
	})
	return ended
}

var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Take reads a server now, for somebody who waits for the result. A routine reading that hangs does
// not delay it.
func (s *Sampler[K, T]) Take(ctx context.Context, key K, bootID string, read Read[T]) {
	s.mu.Lock()
	r := s.server(key).begin(bootID)
	s.mu.Unlock()
	s.read(ctx, key, r, read)
}

// Update changes the value of a server's sample, if it has one.
func (s *Sampler[K, T]) Update(key K, change func(*T)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if srv := s.servers[key]; srv != nil {
		change(&srv.last.Value)
	}
}

// Outdate makes the next reading of a server due, and discards the results of running ones.
func (s *Sampler[K, T]) Outdate(key K) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.server(key).changes++
}

// Forget deletes the samples of the servers for which isGone returns true, and discards the results
// of their running readings.
func (s *Sampler[K, T]) Forget(isGone func(K) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.servers, func(key K, _ *server[T]) bool { return isGone(key) })
}

// Wait returns when all readings of Refresh have ended. Do not call Refresh meanwhile.
func (s *Sampler[K, T]) Wait() { s.background.Wait() }

// server returns the state of a server, and creates it if necessary. The caller holds s.mu.
func (s *Sampler[K, T]) server(key K) *server[T] {
	if s.servers[key] == nil {
		s.servers[key] = &server[T]{}
	}
	return s.servers[key]
}

func (s *Sampler[K, T]) read(ctx context.Context, key K, r *reading[T], read Read[T]) {
	bounded := ctx
	if s.source.Limit > 0 {
		var cancel context.CancelFunc
		bounded, cancel = context.WithTimeout(ctx, s.source.Limit)
		defer cancel()
	}
	next := &r.sample
	next.Value, next.Err = read(bounded)
	next.Took = time.Since(next.At)
	if ctx.Err() != nil { // the caller has given up, which says nothing about the server
		next.Err = ErrNoResult
	}
	if stored, ok := s.store(key, r); ok && s.source.Stored != nil {
		s.source.Stored(key, stored)
	}
}

func (s *Sampler[K, T]) store(key K, r *reading[T]) (Sample[T], bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	srv, last, next := r.server, r.server.last, r.sample
	srv.running--
	switch {
	case errors.Is(next.Err, ErrNoResult) || s.servers[key] != srv || r.changes != srv.changes:
		return last, false
	case next.At.Before(last.At): // a reading that began later has ended first
		return last, false
	case next.Err != nil:
		next.Value = last.Value
		if last.Err != nil && last.BootID == next.BootID && srv.sampledAfter == r.changes {
			next.FailingFor = last.FailingFor + next.At.Sub(last.At)
		}
	case s.source.Merge != nil:
		next.Value = s.source.Merge(last.Value, next.Value)
	}
	srv.last, srv.sampledAfter = next, r.changes
	return next, true
}
