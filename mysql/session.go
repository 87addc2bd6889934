package mysql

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

// session is a connection to a server whose dialect is known.
type session struct {
	stateSize int // of the last reading, see [session.measure]
	*client.Conn
	user     string
	dialect  dialect.Dialect
	batches  [2]*batch        // the statements that read the state, without the rare parts and with them
	denied   map[string]error // optional parts whose query has failed
	serverID string           // see [session.identify]
	addr     topology.Addr
	opened   time.Time

	// Only for a session of a step:
	hasLock   bool                      // it has the leader's lock, see [Servers.Hold]
	isAltered bool                      // an error has left it unfit for another step
	prelude   string                    // statements without a result that precede the next reading
	answers   map[string]sqltext.Result // of the queries that were sent with the last reading

	// Only for a session of a prober:
	rare     map[string]sqltext.Result // the last results of the rare parts; nil in a step
	rareAt   time.Time
	writable bool // when the state was read last
}

// dial connects to a server and logs in.
func dial(ctx context.Context, addr topology.Addr, cfg *Config) (*session, error) {
	options, err := cfg.login(addr)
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
	return &session{Conn: c, dialect: d, addr: addr, user: cfg.User, opened: time.Now()}, nil
}

// Close ends the connection; s may be nil.
func (s *session) Close() {
	if s != nil {
		s.Conn.Close()
	}
}

// Abandon closes the socket immediately; s may be nil.
func (s *session) Abandon() {
	if s != nil {
		s.Conn.Abandon()
	}
}

// read reads the state of the server in one round trip. If the query of an optional part fails,
// that part is omitted from then on; see missing.
func (s *session) read(ctx context.Context) (*dialect.Reading, error) {
	return s.readAfter(ctx, "")
}

// readAfter sends a query before the statements of read, in the same round trip. It sends further
// queries after them, whose answers [session.QueryOne] then returns.
func (s *session) readAfter(ctx context.Context, first string, queries ...string) (*dialect.Reading, error) {
	b := s.batch()
	results, err := s.Query(ctx, joined(append([]string{s.prelude, first, b.text}, queries...)...))
	s.prelude = ""
	if first != "" {
		if len(results) == 0 && !client.LacksPrivilege(err) {
			return nil, cmp.Or(err, sqltext.ErrMalformed)
		}
		results = results[min(1, len(results)):]
	}
	return s.parse(ctx, b, queries, results, err)
}

// joined returns the texts that are not empty as one request.
func joined(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ";")
}

// QueryOne returns the answer that came with the last reading, once. Otherwise it sends the query.
func (s *session) QueryOne(ctx context.Context, query string) (res sqltext.Result, err error) {
	if res, ok := s.answers[query]; ok {
		delete(s.answers, query)
		return res, nil
	}
	err = s.request(ctx, query, abandonedCopies, func() error {
		res, err = s.Conn.QueryOne(ctx, query)
		return err
	})
	return res, err
}

// limited returns a SELECT that the server ends soon after Remora has stopped waiting for it.
func (s *session) limited(ctx context.Context, query string) string {
	return s.dialect.Limited(query, timeLeft(ctx)+time.Second)
}

// keepAnswers stores the answers to as many queries as have one. The others are sent again when
// they are needed, and then report their error.
func (s *session) keepAnswers(queries []string, results []sqltext.Result) {
	s.answers = nil
	for n, res := range results {
		if s.answers == nil {
			s.answers = map[string]sqltext.Result{}
		}
		s.answers[queries[n]] = res
	}
}

// parse returns the reading in the answer to a batch and further queries.
func (s *session) parse(ctx context.Context, b *batch, queries []string, results []sqltext.Result,
	err error) (*dialect.Reading, error) {
	switch want := len(b.parts) + len(queries); {
	case err != nil && client.ErrorNumber(err) == 0:
		return nil, err
	case (err == nil && len(results) != want) || len(results) > want:
		return nil, fmt.Errorf("%w: expected %d result sets but received %d", sqltext.ErrMalformed, want, len(results))
	case len(results) < len(b.parts):
		s.answers = nil
		return s.readOneByOne(ctx)
	}
	s.keepAnswers(queries, results[len(b.parts):])
	byName := make(map[string]sqltext.Result, len(b.parts))
	for i, p := range b.parts {
		byName[p.Name] = results[i]
	}
	r, err := s.dialect.Parse(s.withRare(byName))
	if err != nil {
		return nil, err
	}
	changed := s.writable != r.State.Writable()
	s.writable = r.State.Writable()
	if changed && s.rare != nil && b != s.batches[1] { // SET PERSIST may have made this change
		if r, err = s.readRare(ctx, byName); err != nil {
			return nil, err
		}
	}
	r.Detach()
	return r, s.measure(r, byName)
}

// readRare reads the rare parts, and returns the state with the results of the other parts.
func (s *session) readRare(ctx context.Context, others map[string]sqltext.Result) (*dialect.Reading, error) {
	for _, p := range s.dialect.Parts() {
		if !p.Rare || s.denied[p.Name] != nil {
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
	return s.dialect.Parse(s.withRare(others))
}

// rareInterval is the time between two readings of the rare parts.
const rareInterval = time.Minute

// withRare keeps the results of the rare parts, or adds the last ones.
func (s *session) withRare(results map[string]sqltext.Result) map[string]sqltext.Result {
	for _, p := range s.dialect.Parts() {
		if !p.Rare || s.rare == nil {
			continue
		}
		if res, read := results[p.Name]; read {
			s.rare[p.Name], s.rareAt = res, time.Now()
		} else if res, kept := s.rare[p.Name]; kept {
			results[p.Name] = res
		}
	}
	return results
}

// batch is a list of parts that are read together, and their text.
type batch struct {
	parts []dialect.Part
	text  string
}

// batch returns the parts that have to be read now, without those that are denied.
func (s *session) batch() *batch {
	which := 0
	if s.rare != nil && time.Since(s.rareAt) >= rareInterval {
		which = 1
	}
	if s.batches[which] == nil {
		s.batches[which] = s.newBatch(which == 1)
	}
	return s.batches[which]
}

// batches contains the batches without denied parts. Thousands of sessions share them.
var batches sync.Map

func (s *session) newBatch(rare bool) *batch {
	if len(s.denied) > 0 {
		return s.compose(rare)
	}
	key := struct {
		dialect.Dialect
		rare bool
	}{s.dialect, rare}
	if b, ok := batches.Load(key); ok {
		return b.(*batch)
	}
	b, _ := batches.LoadOrStore(key, s.compose(rare))
	return b.(*batch)
}

func (s *session) compose(rare bool) *batch {
	b := &batch{}
	var texts []string
	for _, p := range s.dialect.Parts() {
		isDue := rare || !p.Rare
		if isDue && s.denied[p.Name] == nil {
			b.parts, texts = append(b.parts, p), append(texts, p.SQL)
		}
	}
	b.text = strings.Join(texts, ";")
	return b
}

// readOneByOne determines which parts cannot be read.
func (s *session) readOneByOne(ctx context.Context) (*dialect.Reading, error) {
	byName := map[string]sqltext.Result{}
	var essential error
	if s.denied == nil {
		s.denied = map[string]error{}
	}
	defer func() { s.batches = [2]*batch{} }()
	for _, p := range s.batch().parts {
		res, err := s.QueryOne(ctx, p.SQL)
		switch {
		case client.ErrorNumber(err) != 0 && !client.LacksPrivilege(err) && !p.Essential:
			s.denied[p.Name] = fmt.Errorf("cannot read the %s: %w", p.Name, err)
			continue
		case client.LacksPrivilege(err):
			s.denied[p.Name] = fmt.Errorf("cannot read the %s (requires %s): %w", p.Name, p.Privilege, err)
			if p.Essential {
				essential = s.denied[p.Name]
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
	r, err := s.dialect.Parse(s.withRare(byName))
	if err != nil {
		return nil, err
	}
	r.Detach()
	return r, s.measure(r, byName)
}

// missing describes which parts cannot be read; empty if all can.
func (s *session) missing() string {
	return xslices.Join(slices.Sorted(maps.Keys(s.denied)), "; ",
		func(name string) string { return s.denied[name].Error() })
}

// showFirstWorkerError replaces the error of a channel by the one that stopped the first parallel
// worker. Without the privilege to read that, the error remains.
func (s *session) showFirstWorkerError(ctx context.Context, r *dialect.Reading) {
	for i := range r.Channels {
		c := &r.Channels[i]
		query, ok := s.dialect.FirstWorkerError(*c)
		if !ok {
			continue
		}
		results, err := s.Query(ctx, query)
		if err != nil || len(results) != 1 || len(results[0]) == 0 {
			continue
		}
		first := results[0].First()
		c.SQLErrno, c.SQLError = first.Integer("number"), sqltext.WithoutValues(first["message"])
		r.State.Sources[i].SQLErrno, r.State.Sources[i].SQLError = c.SQLErrno, c.SQLError
	}
}

// failures is [session.missing] without the missing privileges, which the doctor reports.
func (s *session) failures() string {
	names := xslices.Filter(slices.Sorted(maps.Keys(s.denied)), func(name string) bool {
		return !client.LacksPrivilege(s.denied[name])
	})
	return xslices.Join(names, "; ", func(name string) string { return topology.ErrorText(s.denied[name]) })
}
