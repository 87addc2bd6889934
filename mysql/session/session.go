package session

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Session is a connection to a server whose dialect is known.
type Session struct {
	StateSize int // of the last reading, see [Session.measure]
	*client.Conn
	User     string
	Dialect  dialect.Dialect
	batches  [2]*Batch        // the statements that read the state, without the rare parts and with them
	Denied   map[string]error // optional parts whose query has failed
	ServerID string           // see [Session.Identify]
	Addr     topology.Addr
	Opened   time.Time

	// Only for a session of a step:
	HasLock   bool                      // it has the leader's lock
	IsAltered bool                      // an error has left it unfit for another step
	Prelude   string                    // statements without a result that precede the next reading
	Answers   map[string]sqltext.Result // of the queries that were sent with the last reading

	// Only for a session of a prober:
	Rare     map[string]sqltext.Result // the last results of the rare parts; nil in a step
	rareAt   time.Time
	writable bool // when the state was read last
}

// Dial connects to a server and logs in.
func Dial(ctx context.Context, addr topology.Addr, cfg *Config) (*Session, error) {
	options, err := cfg.LoginOptions(addr)
	if err != nil {
		return nil, &client.ConfigError{Err: err}
	}
	c, err := client.Connect(ctx, cfg.User, options)
	if err != nil {
		return nil, err
	}
	d, err := dialect.Of(c.Version)
	if err != nil {
		c.Close()
		return nil, err
	}
	return &Session{Conn: c, Dialect: d, Addr: addr, User: cfg.User, Opened: time.Now()}, nil
}

// Close ends the connection; s may be nil.
func (s *Session) Close() {
	if s != nil {
		s.Conn.Close()
	}
}

// Abandon closes the socket immediately; s may be nil.
func (s *Session) Abandon() {
	if s != nil {
		s.Conn.Abandon()
	}
}

// Read reads the state of the server in one round trip. If the query of an optional part fails,
// that part is omitted from then on; see missing.
func (s *Session) Read(ctx context.Context) (*dialect.Reading, error) {
	return s.ReadAfter(ctx, "")
}

// ReadAfter sends a query before the statements of read, in the same round trip. It sends further
// queries after them, whose answers [Session.QueryOne] then returns.
func (s *Session) ReadAfter(ctx context.Context, first string, queries ...string) (*dialect.Reading, error) {
	b := s.Batch()
	results, err := s.Query(ctx, Join(append([]string{s.Prelude, first, b.Text}, queries...)...))
	s.Prelude = ""
	if first != "" {
		if len(results) == 0 && !client.LacksPrivilege(err) {
			return nil, cmp.Or(err, sqltext.ErrMalformed)
		}
		results = results[min(1, len(results)):]
	}
	return s.Parse(ctx, b, queries, results, err)
}

// Join returns the texts that are not empty as one request.
func Join(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ";")
}

// QueryOne returns the answer that came with the last reading, once. Otherwise it sends the query.
func (s *Session) QueryOne(ctx context.Context, query string) (res sqltext.Result, err error) {
	if res, ok := s.Answers[query]; ok {
		delete(s.Answers, query)
		return res, nil
	}
	err = s.request(ctx, query, AbandonedCopies, func() error {
		res, err = s.Conn.QueryOne(ctx, query)
		return err
	})
	return res, err
}

// Limited returns a SELECT that the server ends soon after Remora has stopped waiting for it.
func (s *Session) Limited(ctx context.Context, query string) string {
	return s.Dialect.Limited(query, TimeLeft(ctx)+time.Second)
}

// KeepAnswers stores the answers to as many queries as have one. The others are sent again when
// they are needed, and then report their error.
func (s *Session) KeepAnswers(queries []string, results []sqltext.Result) {
	s.Answers = nil
	for n, res := range results {
		if s.Answers == nil {
			s.Answers = map[string]sqltext.Result{}
		}
		s.Answers[queries[n]] = res
	}
}

// Parse returns the reading in the answer to a batch and further queries.
func (s *Session) Parse(ctx context.Context, b *Batch, queries []string, results []sqltext.Result,
	err error) (*dialect.Reading, error) {
	switch want := len(b.parts) + len(queries); {
	case err != nil && (client.ErrorNumber(err) == 0 || client.ErrorNumber(err) == client.ShuttingDown):
		return nil, err
	case (err == nil && len(results) != want) || len(results) > want:
		return nil, fmt.Errorf("%w: expected %d result sets but received %d", sqltext.ErrMalformed, want, len(results))
	case len(results) < len(b.parts):
		s.Answers = nil
		return s.readOneByOne(ctx)
	}
	s.KeepAnswers(queries, results[len(b.parts):])
	byName := make(map[string]sqltext.Result, len(b.parts))
	for i, p := range b.parts {
		byName[p.Name] = results[i]
	}
	r, err := s.Dialect.Parse(s.withRare(byName))
	if err != nil {
		return nil, err
	}
	changed := s.writable != r.State.Writable()
	s.writable = r.State.Writable()
	if changed && s.Rare != nil && b != s.batches[1] { // SET PERSIST may have made this change
		if r, err = s.readRare(ctx, byName); err != nil {
			return nil, err
		}
	}
	r.Detach()
	return r, s.measure(r, byName)
}

// readRare reads the rare parts, and returns the state with the results of the other parts.
func (s *Session) readRare(ctx context.Context, others map[string]sqltext.Result) (*dialect.Reading, error) {
	for _, p := range s.Dialect.Parts() {
		if !p.Rare || s.Denied[p.Name] != nil {
			continue
		}
		res, err := s.QueryOne(ctx, p.SQL)
		if client.ErrorNumber(err) != 0 {
			s.rareAt = time.Time{}
			return s.readOneByOne(ctx)
		}
		if err != nil {
			return nil, err
		}
		others[p.Name] = res
	}
	return s.Dialect.Parse(s.withRare(others))
}

// rareInterval is the time between two readings of the rare parts.
const rareInterval = time.Minute

// withRare keeps the results of the rare parts, or adds the last ones.
func (s *Session) withRare(results map[string]sqltext.Result) map[string]sqltext.Result {
	for _, p := range s.Dialect.Parts() {
		if !p.Rare || s.Rare == nil {
			continue
		}
		if res, read := results[p.Name]; read {
			s.Rare[p.Name], s.rareAt = res, time.Now()
		} else if res, kept := s.Rare[p.Name]; kept {
			results[p.Name] = res
		}
	}
	return results
}

// Batch is a list of parts that are read together, and their text.
type Batch struct {
	parts []dialect.Part
	Text  string
}

// Batch returns the parts that have to be read now, without those that are denied.
func (s *Session) Batch() *Batch {
	which := 0
	if s.Rare != nil && time.Since(s.rareAt) >= rareInterval {
		which = 1
	}
	if s.batches[which] == nil {
		s.batches[which] = s.NewBatch(which == 1)
	}
	return s.batches[which]
}

// batches contains the batches without denied parts. Thousands of sessions share them.
var batches sync.Map

// NewBatch returns the parts of a reading without the denied ones, and with the rare ones if asked.
func (s *Session) NewBatch(rare bool) *Batch {
	if len(s.Denied) > 0 {
		return s.compose(rare)
	}
	key := struct {
		dialect.Dialect
		rare bool
	}{s.Dialect, rare}
	if b, ok := batches.Load(key); ok {
		return b.(*Batch)
	}
	b, _ := batches.LoadOrStore(key, s.compose(rare))
	return b.(*Batch)
}

func (s *Session) compose(rare bool) *Batch {
	b := &Batch{}
	var texts []string
	for _, p := range s.Dialect.Parts() {
		isDue := rare || !p.Rare
		if isDue && s.Denied[p.Name] == nil {
			b.parts, texts = append(b.parts, p), append(texts, p.SQL)
		}
	}
	b.Text = strings.Join(texts, ";")
	return b
}

// readOneByOne determines which parts cannot be read.
func (s *Session) readOneByOne(ctx context.Context) (*dialect.Reading, error) {
	byName := map[string]sqltext.Result{}
	var essential error
	if s.Denied == nil {
		s.Denied = map[string]error{}
	}
	defer func() { s.batches = [2]*Batch{} }()
	for _, p := range s.Batch().parts {
		res, err := s.QueryOne(ctx, p.SQL)
		switch {
		case client.ErrorNumber(err) != 0 && !client.LacksPrivilege(err) && !p.Essential:
			s.Denied[p.Name] = fmt.Errorf("cannot read the %s: %w", p.Name, err)
			continue
		case client.LacksPrivilege(err):
			s.Denied[p.Name] = fmt.Errorf("cannot read the %s (requires %s): %w", p.Name, p.Privilege, err)
			if p.Essential {
				essential = s.Denied[p.Name]
			}
			continue
		case err != nil:
			return nil, err
		}
		byName[p.Name] = res
	}
	if essential != nil {
		return nil, essential
	}
	r, err := s.Dialect.Parse(s.withRare(byName))
	if err != nil {
		return nil, err
	}
	r.Detach()
	return r, s.measure(r, byName)
}

// Missing describes which parts cannot be read; empty if all can.
func (s *Session) Missing() string {
	return xslices.Join(slices.Sorted(maps.Keys(s.Denied)), "; ",
		func(name string) string { return s.Denied[name].Error() })
}

// ShowFirstWorkerError replaces the error of a channel by the one that stopped the first parallel
// worker. Without the privilege to read that, the error remains.
func (s *Session) ShowFirstWorkerError(ctx context.Context, r *dialect.Reading) {
	for i := range r.Channels {
		c := &r.Channels[i]
		query, ok := s.Dialect.FirstWorkerError(*c)
		if !ok {
			continue
		}
		results, err := s.Query(ctx, query)
		if err != nil || len(results) != 1 || len(results[0]) == 0 {
			continue
		}
		first := results[0].First()
		c.SQLErrno = first.Integer("number")
		c.SQLError = sqltext.ApplierError(c.SQLErrno, first["message"])
		r.State.Sources[i].SQLErrno, r.State.Sources[i].SQLError = c.SQLErrno, c.SQLError
	}
}

// Failures is [Session.Missing] without the missing privileges, which the doctor reports.
func (s *Session) Failures() string {
	names := xslices.Filter(slices.Sorted(maps.Keys(s.Denied)), func(name string) bool {
		return !client.LacksPrivilege(s.Denied[name])
	})
	return xslices.Join(names, "; ", func(name string) string { return topology.ErrorText(s.Denied[name]) })
}

// TimeLeft returns the time until the deadline of ctx; a minute if it has none.
func TimeLeft(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return time.Minute
	}
	return time.Until(deadline)
}
