package proxysql

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/login"
)

// Admin uses the admin interface of one ProxySQL over one permanent connection. Its methods may be
// called concurrently; requests at the same time are executed together, see [Admin.work].
type Admin struct {
	cfg     Config
	log     *slog.Logger
	onBreak func()
	token   chan struct{} // contains one token; its holder may use the connection
	id      string        // random, first part of the tickets of this Admin

	mu       sync.Mutex
	waiting  []*task              // for the next round
	readAt   map[string]time.Time // by cluster
	applying atomic.Int32         // running calls of Apply, without repetitions
	tried    sync.Map             // the epoch of the last Apply, by cluster
	working  bool                 // work is running
	worker   sync.WaitGroup
	arrived  chan struct{} // notifies work of a new task
	// answeredAt is when the last statement succeeded, and askedAt when the last task arrived.
	answeredAt, askedAt atomic.Pointer[time.Time]
	// listingSince is when an unanswered query of the process list began; nil if there is none.
	listingSince atomic.Pointer[time.Time]
	lastRound    time.Duration // only work uses it
	passwords    lastPasswords

	// The following fields belong to the holder of the token.
	conn        *client.Conn // nil: not connected
	tickets     int
	recent      [manyChanges]time.Time // times of the last writes of routes, the newest at the end
	version     string
	tables      map[string]bool // the tables of this ProxySQL
	ownWeights  map[place]int   // see [restoreWeight]
	unrestored  []statement     // see restoreMonitored
	cluster     clustering
	experience  experience
	checked     time.Time // when cluster and variables were last read
	ruleChecked time.Time // when the query rules were last checked
	testedLogin testedLogin
	stateUse    map[string]diagnostics.StateUse // by user
	mayPostpone bool                            // the present statements can wait for a route or a fence
	keptRules   Rules                           // the choices at the last check of the query rules
	temporary   temporaryChanges

	variables     map[string]string // the runtime values of the requirements
	whyNoLoad     string            // why Remora cannot meet them; empty if it can
	setUpWriters  map[int]bool      // the writer hostgroups with the row isSetUp
	setUpFailedAt time.Time
	// lastOldSession is the highest ID of a session that began while ProxySQL still repeated
	// statements; 0 if no such session is left.
	lastOldSession    uint32
	hasForwarded      bool // a user or a rule has had fast forward, so such sessions may still exist
	forwardingChecked time.Time

	warned       map[string]string      // the last logged warning of each cluster
	lastReadings map[string]lastReading // by cluster
	refused      map[refusal]bool       // operations that ProxySQL refused, see refusal
}

// New returns an Admin, which connects at the first use. onBreak is called at once, from a
// goroutine of the connection, if an open connection breaks because ProxySQL was stopped, killed or
// restarted. It must not block; it may be nil.
func New(cfg Config, log *slog.Logger, onBreak func()) *Admin {
	cfg.Timeout, log = cmp.Or(cfg.Timeout, DefaultTimeout), cmp.Or(log, slog.New(slog.DiscardHandler))
	if onBreak == nil {
		onBreak = func() {}
	}
	a := &Admin{cfg: cfg, log: log.With("proxysql", cfg.Addr), onBreak: onBreak, token: make(chan struct{}, 1),
		id: rand.Text()[:12], arrived: make(chan struct{}, 1), warned: map[string]string{}, refused: map[refusal]bool{},
		temporary:    temporaryChanges{switching: map[string]bool{}},
		lastReadings: map[string]lastReading{}, readAt: map[string]time.Time{},
		setUpWriters: map[int]bool{}, stateUse: map[string]diagnostics.StateUse{}}
	a.token <- struct{}{}
	return a
}

// Close ends the connection after the present operation. The Admin cannot be used afterwards.
func (a *Admin) Close() {
	<-a.token
	a.drop()
	a.token <- struct{}{}
	a.worker.Wait()
}

// begin waits for the token and connects. The caller must call end to return the token.
func (a *Admin) begin(ctx context.Context) (end func(), err error) {
	select {
	case <-a.token:
	case <-ctx.Done():
		return nil, fmt.Errorf("proxysql %s: %w while an earlier operation was still running (%w)", a.cfg.Addr,
			ErrUnreachable, context.Cause(ctx))
	}
	if err := a.connect(ctx); err != nil {
		a.token <- struct{}{}
		return nil, err
	}
	return func() { a.token <- struct{}{} }, nil
}

// connect connects unless there is a working connection, and reads the version of the server.
func (a *Admin) connect(ctx context.Context) error {
	if a.conn != nil && !a.conn.Broken() && !a.conn.HasMoved() {
		return nil
	}
	a.drop()
	conn, err := a.dial(ctx)
	if err != nil {
		return a.explain("connect", err)
	}
	if conn.ID < a.lastOldSession { // ProxySQL has restarted
		a.lastOldSession = 0
	}
	a.conn = conn
	conn.OnEnd(a.onBreak)
	if err := a.introduce(ctx); err != nil {
		a.drop()
		return err
	}
	return nil
}

func (a *Admin) dial(ctx context.Context) (*client.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, a.cfg.Timeout)
	defer cancel()
	user, password := a.login()
	// ProxySQL knows the password of its admin in clear text, so the response to a challenge is
	// sufficient.
	return client.Connect(ctx, user, login.Options{Server: a.cfg.Addr, Password: password, TLS: a.cfg.TLS,
		Advice: "check which service is listening on the address in proxysql.admin"})
}

// introduce reads the version, the tables and the ProxySQL Cluster settings.
func (a *Admin) introduce(ctx context.Context) error {
	rows, err := a.query(ctx, 1, statement{"read version", "SELECT version()"})
	if err != nil {
		return err
	}
	if len(rows) == 1 {
		a.version = phrase.Clip(rows[0][0], 200)
	}
	rows, err = a.query(ctx, 1, statement{"read tables", "SELECT name FROM sqlite_master WHERE type = 'table'"})
	if err != nil {
		return err
	}
	a.tables = make(map[string]bool, len(rows))
	for _, r := range rows {
		a.tables[r[0]] = true
	}
	if !a.tables["remora_epoch"] { // a restart of ProxySQL has removed the rules too
		a.ruleChecked = time.Time{}
	}
	a.restoreMonitored(ctx)
	if err := a.readOwnWeights(ctx); err != nil {
		return err
	}
	return a.readClustering(ctx)
}

func (a *Admin) readClustering(ctx context.Context) error {
	a.cluster, a.checked = clustering{}, time.Now()
	if !a.tables["runtime_proxysql_servers"] {
		return nil
	}
	rows, err := a.query(ctx, 1, statement{"read clustering", readPeers})
	if err != nil {
		return err
	}
	if len(rows) == 1 {
		a.cluster.peers, _ = strconv.Atoi(rows[0][0])
	}
	a.cluster.isReadOnly, err = a.readReadOnly(ctx)
	if err != nil {
		return err
	}
	if rows, err = a.query(ctx, 2, statement{"read settings", readSettings}); err != nil {
		return err
	}
	variables := map[string]string{}
	for _, r := range rows { // the stand-in of the tests may not have these variables
		switch {
		case r[0] == syncLimit:
			a.cluster.diffs, _ = strconv.Atoi(r[1])
		case r[0] == syncLimitOf(queryRules), r[0] == syncLimitOf(mysqlVariables), r[0] == syncLimitOf(adminVariables):
			if a.cluster.peers > 0 && r[1] != "0" {
				a.cluster.synced = append(a.cluster.synced, r[0])
			}
		case strings.HasPrefix(r[0], "mysql-"):
			variables[r[0]] = phrase.Clip(r[1], 20)
		}
	}
	return a.noteVariables(ctx, variables)
}

// drop closes the connection.
func (a *Admin) drop() {
	clear(a.lastReadings)
	clear(a.setUpWriters)
	if a.conn != nil {
		a.conn.Close()
		a.conn = nil
	}
}

// query runs a SELECT and returns its rows as text, NULL as "". Each row has at least the given
// number of columns.
func (a *Admin) query(ctx context.Context, columns int, st statement) ([][]string, error) {
	if err := a.checkConnection(st); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.cfg.Timeout)
	defer cancel()
	a.log.Debug("admin query", "statement", st.name, "text", st.text)
	table, err := a.conn.Table(ctx, columns, st.text)
	if err != nil {
		return nil, a.explain(st.name, err)
	}
	a.answeredAt.Store(new(time.Now()))
	return table, nil
}

// exec runs statements without a result, until one fails. The number of changed rows is unknown,
// because ProxySQL counts them together for all sessions.
func (a *Admin) exec(ctx context.Context, list ...statement) error {
	for _, st := range list {
		if err := a.execOne(ctx, st); err != nil {
			return err
		}
	}
	return nil
}

func (a *Admin) execOne(ctx context.Context, st statement) error {
	if err := a.checkConnection(st); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.cfg.Timeout)
	defer cancel()
	start := time.Now()
	if err := a.conn.Exec(ctx, st.text); err != nil {
		return a.explain(st.name, err)
	}
	a.answeredAt.Store(new(time.Now()))
	a.log.Debug("admin statement", "statement", st.name, "took", time.Since(start))
	return nil
}

// checkConnection returns why a statement must not be sent.
func (a *Admin) checkConnection(st statement) error {
	if a.conn == nil {
		return a.explain(st.name, errNoConnection)
	}
	if a.mayPostpone && a.isWaiting((*task).isUrgent) {
		return errPostponed
	}
	return nil
}

var errPostponed = errors.New("a route or a fence is waiting")

// accessDenied is the error of a refused login. ProxySQL also uses it for invalid statements.
const accessDenied = 1045

var errNoConnection = errors.New("the connection was already lost")

// explain names the failed statement. Unless the admin interface returned the error, it closes the
// connection, because the statement may still be running there.
func (a *Admin) explain(name string, err error) error {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		kind := ErrRefused
		if a.conn == nil && refusal.Number == accessDenied {
			kind = ErrLoginRefused
		}
		return fmt.Errorf("proxysql %s: %s: %w: %s", a.cfg.Addr, name, kind, refusal.Message)
	}
	a.drop()
	if slow := net.Error(nil); errors.As(err, &slow) && slow.Timeout() { // also if the system reports it
		return fmt.Errorf("proxysql %s: %s: %w within %s (%w)", a.cfg.Addr, name, ErrUnreachable, a.cfg.Timeout,
			context.DeadlineExceeded)
	}
	return fmt.Errorf("proxysql %s: %s: %w: %w", a.cfg.Addr, name, ErrUnreachable, err)
}

// ticket returns a new unique ticket.
func (a *Admin) ticket() string {
	a.tickets++
	return fmt.Sprintf("%s-%d", a.id, a.tickets)
}

// read returns the states of the clusters in q. It sets the tables of q itself.
func (a *Admin) read(ctx context.Context, q reading) ([]*state, error) {
	q.tables, q.epoch = a.tables, a.tables["remora_epoch"] && !q.blind
	states, err := a.readOnce(ctx, q)
	switch {
	case q.blind, err != nil && !(q.epoch && errors.Is(err, ErrRefused)), err == nil && states[0].hasTable == q.epoch:
		return states, err
	}
	// The table was created or removed since the last look. A table that exists and cannot be read is
	// not Remora's.
	q.epoch = !q.epoch
	a.tables["remora_epoch"] = q.epoch
	again, failure := a.readOnce(ctx, q)
	if failure == nil && again[0].hasTable && !q.epoch {
		return nil, err
	}
	return again, failure
}

func (a *Admin) readOnce(ctx context.Context, q reading) ([]*state, error) {
	rows, err := a.query(ctx, 13, statement{"read servers", q.sql()})
	if err != nil {
		return nil, err
	}
	states, err := q.parse(rows)
	if err != nil {
		return nil, fmt.Errorf("proxysql %s: read servers: %w", a.cfg.Addr, err)
	}
	return states, nil
}
