package lab

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"
)

// LoadOptions describe a load.
type LoadOptions struct {
	// Addrs are assigned to the writers in turn: the ClientAddr of proxies, or the Addr of a server.
	Addrs []string
	// Hosts are where the writers run, in turn, as many as Addrs; none for the machine itself.
	Hosts []*Host
	// Writers is the number of writers, each with its own connection; 0 for 4.
	Writers int
	// Pace is the time between the starts of two writes of a writer; 0 for no pause.
	Pace time.Duration
	// Timeout is how long a writer waits for an answer before it closes the connection; 0 for 15 s,
	// which is longer than a proxy holds a query.
	Timeout time.Duration
	// Timeouts, if set, replace Timeout. They are assigned to the writers in turn.
	Timeouts []time.Duration
	// RejectsReadOnly makes a writer connect again if its server is read-only, like the option
	// rejectReadOnly of the driver.
	RejectsReadOnly bool
	// Prepares makes each writer use prepared statements after its first write.
	Prepares bool
	// Request replaces the write. It records its own result, so the load keeps none, and Addrs only
	// count the clients. If a request gets no answer within Timeout, the next one starts beside it.
	Request func(ctx context.Context, client int)
	// User is the account of the writers; the zero value for AppUser.
	User User
}

// Load simulates applications: each client inserts rows (writer, seq) into lab.writes, one after
// the other, without transactions and without repeating a row. It records the time of each
// acknowledgement. After an error it continues with the next row, if necessary on a new connection.
// Verify determines whether the row of a failed write exists.
type Load struct {
	opts    LoadOptions
	begin   time.Time
	writers []*writer
	stop    chan struct{} // closed to let the writers finish
	cancel  context.CancelFunc
	done    sync.WaitGroup
	stopped sync.Once

	mu       sync.Mutex
	failures []Failure
}

const (
	retryPause = 20 * time.Millisecond // between attempts to connect
	stopGrace  = time.Second           // for writes in progress at Stop
)

// Load starts a load and waits until each writer has had one acknowledgement. Its writers have
// unique numbers within the lab, so several loads may share the table. It ends with the lab.
func (l *Lab) Load(ctx context.Context, opts LoadOptions) (*Load, error) {
	if len(opts.Addrs) == 0 {
		return nil, errors.New("start a load: no address to write to")
	}
	opts.Writers = orDefault(opts.Writers, 4)
	opts.Timeout = orDefault(opts.Timeout, 15*time.Second)
	if opts.User.Name == "" {
		opts.User = AppUser
	}
	load := &Load{opts: opts, begin: time.Now(), stop: make(chan struct{})}
	first := int(l.writers.Add(int64(opts.Writers))) - opts.Writers + 1
	for i := range opts.Writers {
		var host *Host
		if len(opts.Hosts) > 0 {
			host = opts.Hosts[i%len(opts.Hosts)]
		}
		cfg := host.dsn(opts.Addrs[i%len(opts.Addrs)], opts.User)
		patience := opts.Timeout
		if len(opts.Timeouts) > 0 {
			patience = opts.Timeouts[i%len(opts.Timeouts)]
		}
		cfg.Timeout = patience
		connector, err := mysql.NewConnector(cfg)
		if err != nil {
			return nil, fmt.Errorf("start a load: %w", err)
		}
		load.writers = append(load.writers, &writer{load: load, id: first + i, connector: connector, patience: patience})
	}
	runCtx, cancel := context.WithCancel(l.ctx)
	load.cancel = cancel
	for i, w := range load.writers {
		load.done.Add(1)
		// Spread the starts over one pace, so that the writers do not all write at the same time.
		offset := opts.Pace * time.Duration(i) / time.Duration(opts.Writers)
		go func() {
			defer load.done.Done()
			if opts.Request != nil {
				w.request(runCtx, i, offset)
				return
			}
			w.run(runCtx, offset)
		}()
	}
	if err := l.onClose(func() error { load.Stop(); return nil }); err != nil {
		return nil, fmt.Errorf("start a load: %w", err)
	}
	if opts.Request != nil {
		return load, nil
	}
	if _, err := load.AwaitWrites(ctx, load.begin); err != nil {
		load.Stop()
		return nil, fmt.Errorf("start a load: %w", err)
	}
	return load, nil
}

// Stop lets every writer finish its present write, and returns when all have ended. Writes that
// take longer than a second are aborted; their result is unknown, and they do not count as errors.
func (ld *Load) Stop() {
	ld.stopped.Do(func() {
		close(ld.stop)
		timer := time.AfterFunc(stopGrace, ld.cancel)
		ld.done.Wait()
		timer.Stop()
		ld.cancel()
	})
}

// First waits for the first acknowledgement of a write that was sent after a given time, and
// returns the time of that acknowledgement.
func (ld *Load) First(ctx context.Context, since time.Time) (time.Time, error) {
	return ld.acknowledged(ctx, since, 1)
}

// AwaitWrites waits until every writer has an acknowledgement for a write that it sent after a
// given time, and returns the time of the first of these.
func (ld *Load) AwaitWrites(ctx context.Context, since time.Time) (time.Time, error) {
	return ld.acknowledged(ctx, since, len(ld.writers))
}

// AwaitWritesByClient are the times of each writer's first acknowledgement for a write that it sent
// after a given time; zero without one.
func (ld *Load) AwaitWritesByClient(since time.Time) []time.Time {
	backs := make([]time.Time, len(ld.writers))
	for i, w := range ld.writers {
		if at, found := w.firstSentAfter(since.Sub(ld.begin)); found {
			backs[i] = ld.begin.Add(at)
		}
	}
	return backs
}

// Acked returns all acknowledged writes, grouped by writer and in order.
func (ld *Load) Acked() []Write {
	var all []Write
	for _, w := range ld.writers {
		for _, a := range w.snapshot().acked {
			all = append(all, Write{Writer: w.id, Seq: a.seq, At: ld.begin.Add(a.at)})
		}
	}
	return all
}

func (ld *Load) acknowledged(ctx context.Context, since time.Time, writers int) (time.Time, error) {
	from, first := since.Sub(ld.begin), time.Duration(0)
	err := Eventually(ctx, fmt.Sprintf("%d writers to be acknowledged", writers), 10*time.Millisecond,
		func() (bool, string) {
			back := 0
			first = 0
			for _, w := range ld.writers {
				if at, found := w.firstSentAfter(from); found {
					if back++; first == 0 || at < first {
						first = at
					}
				}
			}
			return back >= writers, fmt.Sprintf("%d still wait, %s", len(ld.writers)-back, ld.lastFailure())
		})
	return ld.begin.Add(first), err
}

// Snapshot is the state of a load at an instant, for a live line.
type Snapshot struct {
	At time.Time
	// Acked and Errors are totals.
	Acked, Errors int
	// PerSecond is how many writes were acknowledged in the last second.
	PerSecond int
	// Idle is the time since the last acknowledgement of any writer.
	Idle time.Duration
}

// Snapshot returns the current state of the load.
func (ld *Load) Snapshot() Snapshot {
	now := time.Since(ld.begin)
	s := Snapshot{At: ld.begin.Add(now), Idle: now}
	for _, w := range ld.writers {
		acked := w.snapshot().acked
		s.Acked += len(acked)
		s.PerSecond += len(acked) - sort.Search(len(acked), func(i int) bool { return acked[i].at > now-time.Second })
		if n := len(acked); n > 0 {
			s.Idle = min(s.Idle, max(0, now-acked[n-1].at))
		}
	}
	ld.mu.Lock()
	s.Errors = len(ld.failures)
	ld.mu.Unlock()
	return s
}

func (ld *Load) fail(w *writer, seq int64, class Class, err error) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	ld.failures = append(ld.failures, Failure{At: time.Now(), Writer: w.id, Seq: seq, Class: class, Err: err})
}

func (ld *Load) lastFailure() string {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if len(ld.failures) == 0 {
		return "no error yet"
	}
	return "last error: " + ld.failures[len(ld.failures)-1].String()
}
