package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// txn is a transaction; all servers that have it share it.
type txn struct {
	origin    uint32 // id of the server that wrote it
	seq       uint64
	write     int    // the client's, from 1; 0: an operator's own
	heartbeat uint64 // the sequence number of a heartbeat; otherwise 0
	wasKilled bool   // its session ended while it waited
	isSaved   bool   // Remora has written it to a file
	errant    bool   // written where nothing should have been written
}

func (t *txn) gtid() string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("0-%d-%d", t.origin, t.seq)
}

// server simulates a MariaDB in GTID strict mode, or a MySQL. The world's mutex guards it, and
// nothing waits while holding it.
type server struct {
	holder *process // whose session has the leader's lock
	// renewals counts how often a leader has replaced its own session with the lock.
	renewals int
	w        *World
	addr     topology.Addr
	name     topology.Addr // what it reports itself as: addr, or its second address
	host     string
	id       uint32
	// foreign means that the server belongs to another application and reuses the address of a
	// removed server.
	foreign bool
	// isReloaded means that a person has removed its source with SQL.
	isReloaded bool

	syncing
	revertPhase revertPhase
	reverted    []*txn
	isOutdated  bool // the other site has purged the logs that it needs

	isClosing bool // it shuts down, and still serves its replicas
	// holdsCommits keeps the next commit of a client, heldWrite, from the binary log until the server
	// has no replicas.
	holdsCommits bool
	heldWrite    int

	up         bool
	born       int // counts starts: connections from before a restart are broken
	started    time.Time
	crashedAt  time.Time
	runOf      map[*txn]int // the value of born when each was logged
	shutdowns  []int        // the runs that ended cleanly
	readOnly   bool
	closed     bool   // by Remora, and nothing happened to it since
	log        []*txn // the binary log: everything executed, in order
	at         map[*txn]int
	got        map[*txn]time.Time // when each was written or received here
	synced     int                // how much of the log a crash of the machine leaves
	unsynced   map[int]bool       // the writes that such crashes took
	lost       []*txn             // what they took since Remora last made it writable
	fault      serverFault
	lock       *lock         // a backup's; nil: none
	crowded    time.Time     // since when readers have all connections; zero: they have not
	heartbeats int           // that the server is executing
	moveTime   time.Duration // how long a repoint waits before it changes anything
	event      bool          // the cluster's scheduled event is enabled here

	source      topology.Addr // empty: no replica
	io          topology.Thread
	ioError     string
	sql         bool
	sqlError    string
	untried     bool
	byFile      bool // GTID positioning is off, as while a relay log is applied that two stopped threads left
	ioStop      context.CancelFunc
	relay       []*txn // received and not applied
	received    *txn   // newest that was received
	retrieved   []*txn // all that was received since the relay log was deleted
	pulse       int    // changes with everything that comes from the source
	stalled     time.Time
	appliedAt   time.Time     // when the SQL thread last applied something
	delay       time.Duration // what the SQL thread takes for a transaction
	waking      bool
	attached    map[topology.Addr]bool // replicas that read the log; true: as semi-sync replicas
	semiSource  bool
	semiWait    int
	hasTimedOut bool // semi-sync is enabled, but commits do not wait
	hasStranger bool // a semi-sync replica without report_host that no sidecar knows
	semiRepl    bool
	semiAtStart bool // semiRepl when the receiver started

	row     chan struct{} // the lock on the register's row
	commits map[*txn]*commit
	probers map[*prober]bool
	changed chan struct{} // closed and replaced when the log grew or roles changed

	executed gtid.Set // of the first `counted` entries
	heads    []string
	counted  int
}

// serverFault is how a server misbehaves beyond being down or frozen.
type serverFault string

const (
	answersNonsense serverFault = "nonsense"
	refusesLogins   serverFault = "too many connections"
	failsActs       serverFault = "fails acts"
)

// commit is a transaction that waits for acknowledgements.
type commit struct {
	acks   map[topology.Addr]bool
	done   chan struct{} // acknowledged
	killed chan struct{} // its session ended; the transaction stays
}

func newServer(w *World, host string, id uint32) *server {
	addr := topology.Addr(host + ":3306")
	if w.options.Site == west {
		addr, id = topology.Addr(host+":3307"), id+10
	}
	return &server{
		w: w, addr: addr, name: addr, host: host, id: id, up: true,
		started: time.Now(), io: topology.ThreadNo,
		at: map[*txn]int{}, got: map[*txn]time.Time{}, attached: map[topology.Addr]bool{}, row: make(chan struct{}, 1),
		commits: map[*txn]*commit{}, runOf: map[*txn]int{},
		probers: map[*prober]bool{}, changed: make(chan struct{}), semiWait: 1, unsynced: map[int]bool{},
	}
}

func (s *server) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *server) head() *txn {
	if len(s.log) == 0 {
		return nil
	}
	return s.log[len(s.log)-1]
}

func (s *server) append(t *txn) {
	s.at[t], s.runOf[t] = len(s.log), s.born
	s.note(t)
	s.log = append(s.log, t)
	s.notify()
}

// note records when the server first got a transaction.
func (s *server) note(t *txn) {
	if _, ok := s.got[t]; !ok {
		s.got[t] = time.Now()
	}
}

// nextSeq returns the number of the server's next own transaction. On MariaDB all servers share
// the numbers.
func (s *server) nextSeq() uint64 {
	for _, t := range slices.Backward(s.log) {
		if !s.w.options.MySQL || t.origin == s.id {
			return t.seq + 1
		}
	}
	return 1
}

// Errors of a client's statement.
var (
	errReadOnly = errors.New("1290: the server is running with the --read-only option")
	errLost     = errors.New("2013: lost connection during the query")
	errRefused  = errors.New("2003: connection refused")
)

// write replaces the register by the client's value and returns the old one. After errLost the
// transaction may exist or not.
func (s *server) write(id int) (before int, err error) {
	s.w.mu.Lock()
	born := s.born
	up, ro, crowded := s.accepts(), s.readOnly, !s.crowded.IsZero()
	s.w.mu.Unlock()
	switch {
	case !up:
		return 0, errRefused
	case crowded:
		return 0, errCrowded
	case ro:
		return 0, errReadOnly
	}
	select {
	case s.row <- struct{}{}:
	case <-s.w.ctx.Done():
		return 0, errLost
	}
	defer func() { <-s.row }()
	s.holdCommit(id)
	return s.commit(born, &txn{write: id})
}

// commit logs a transaction of a session from the given run of the server, and waits for its
// acknowledgements.
func (s *server) commit(born int, t *txn) (before int, err error) {
	if s.w.net.thawed(s.w.ctx, s.host, s.w.ctx.Done()) != nil || !s.unlocked(s.w.ctx, t.write != 0) {
		return 0, errLost
	}
	s.w.mu.Lock()
	switch {
	case !s.up || s.born != born:
		s.w.mu.Unlock()
		return 0, errLost
	case s.readOnly:
		s.w.mu.Unlock()
		return 0, errReadOnly
	}
	before = s.register()
	t.origin, t.seq = s.id, s.nextSeq()
	s.w.history.logged(t.write)
	c := &commit{acks: map[topology.Addr]bool{}, done: make(chan struct{}), killed: make(chan struct{})}
	waits := s.semiSource && !s.hasTimedOut
	if waits {
		s.commits[t] = c
		s.endWaitLater(t)
	} else {
		time.AfterFunc(syncDelay, func() { s.sync(born, t) })
	}
	s.append(t)
	s.confirmWithoutReplicas()
	s.w.mu.Unlock()
	if !waits {
		return before, nil
	}
	select {
	case <-c.done:
		return before, nil
	case <-c.killed:
		return 0, errLost
	case <-s.w.ctx.Done():
		return 0, errLost
	}
}

// syncDelay is how long after a commit the disk has it, where nobody waits for that.
const syncDelay = 20 * time.Millisecond

func (s *server) sync(born int, t *txn) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if i, ok := s.at[t]; ok && s.born == born {
		s.synced = max(s.synced, i+1)
	}
}

// register is the newest client's write in the log.
func (s *server) register() int {
	for i := len(s.log) - 1; i >= 0; i-- {
		if s.log[i].write != 0 {
			return s.log[i].write
		}
	}
	return 0
}

// acknowledge records that a semi-sync replica has received a transaction and everything before it.
// Transactions that it had before it connected are acknowledged only in this way: the servers do
// not count the position of a replica as an acknowledgement, and replicas do not acknowledge what
// they skip. TestWhatAReplicaHasAlreadyIsNotAcknowledged in package mysql verifies that.
func (s *server) acknowledge(t *txn, by topology.Addr) {
	s.hasTimedOut = s.hasTimedOut && t != s.head()
	for waiting, c := range s.commits {
		if s.at[waiting] > s.at[t] {
			continue
		}
		c.acks[by] = true
		if len(c.acks) >= s.semiWait {
			s.w.vouchers[waiting.write] = c.acks
			delete(s.commits, waiting)
			close(c.done)
		}
	}
}

// endSessions breaks every commit that waits; the caller holds the mutex.
func (s *server) endSessions() {
	for t, c := range s.commits {
		delete(s.commits, t)
		t.wasKilled = true
		close(c.killed)
	}
}

// crash stops the server; `lose` says that its machine failed too, so that everything that was not
// synced is lost.
func (s *server) crash(lose bool) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if !s.up {
		return
	}
	s.up, s.closed, s.lock, s.crowded = false, false, nil, time.Time{}
	s.born, s.crashedAt = s.born+1, time.Now()
	s.stopIO()
	s.endSessions()
	s.loseRelaxedCommits()
	s.attached, s.hasStranger, s.hasTimedOut = map[topology.Addr]bool{}, false, false
	isSynced := s.semiSource || s.w.options.Syncs || s.w.options.Degrades
	if lose && !isSynced && s.synced < len(s.log) && s.source == "" {
		for _, t := range s.log[s.synced:] {
			delete(s.at, t)
			s.unsynced[t.write], s.lost = true, append(s.lost, t)
		}
		s.log = s.log[:s.synced]
		s.counted, s.heads = 0, nil
	}
	s.notify()
	for p := range s.probers {
		p.broke()
	}
	s.probers = map[*prober]bool{}
}

// restart starts a stopped server: read-only, and replicating if it did before. If its disk is
// lost, it is empty.
func (s *server) restart(diskLost bool) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.up {
		return
	}
	s.up, s.readOnly, s.started = true, true, time.Now()
	s.born++
	if diskLost {
		for _, acks := range s.w.vouchers {
			delete(acks, s.addr)
		}
		s.log, s.at, s.relay, s.received, s.source, s.synced = nil, map[*txn]int{}, nil, nil, "", 0
		s.counted, s.heads = 0, nil
		s.semiSource, s.semiRepl, s.event, s.isDamaged = false, false, false, false
		s.revertPhase, s.reverted = notReverting, nil
	}
	if diskLost || !s.keepsRelayLog() { // it discards its relay log, to receive it again
		for _, t := range s.relay {
			delete(s.got, t)
		}
		s.relay, s.received, s.retrieved = nil, nil, nil
	}
	if s.source != "" {
		s.startSQL()
		s.startIO()
	}
	s.notify()
}

// state is what a probe reads; the caller holds the mutex.
func (s *server) state() *topology.State {
	st := s.mariaDBState()
	if s.w.options.MySQL {
		s.asMySQL(st)
	}
	st.HasUnprovedRevert = s.revertPhase == rowsReverted
	if s.revertPhase == logsDeleted {
		st.Executed, st.LogEmpty = gtid.Set{}, true
	}
	if s.followsUpstream() {
		st.Upstream, st.Sources = &st.Sources[0], nil
		st.Upstream.Channel = topology.UpstreamChannel
	}
	return st
}

func (s *server) mariaDBState() *topology.State {
	st := &topology.State{
		Flavor: "mariadb", Version: "10.11.6-MariaDB", ServerID: s.id, ReportedAs: s.name, Machine: s.host,
		Boot:     strconv.Itoa(s.born),
		ReadOnly: s.readOnly, LogBin: true, LogReplicaUpdates: true, BinlogFormat: "ROW", GTIDMode: "ON", GTIDStrict: true,
		BuffersCommits: s.isRelaxed,
		Executed:       s.set(), MaxConnections: 100, MayLoseCommits: s.isRelaxed || (!s.w.options.SemiSync && !s.w.options.Syncs),
		// Like a real server, it subtracts two times in whole seconds.
		Uptime: topology.Duration(time.Duration(time.Now().Unix()-s.started.Unix()) * time.Second),
		SemiSync: topology.SemiSync{
			SourceEnabled: s.semiSource, SourceActive: s.semiSource && !s.hasTimedOut,
			WaitCount: s.semiWait, Waiting: len(s.commits),
			ReplicaEnabled: s.semiRepl, ReplicaActive: s.acknowledges(),
			Timeout:   cmp.Or(topology.Duration(s.w.options.AckTimeout), topology.Forever),
			WaitPoint: "AFTER_SYNC", WaitsWithoutReplicas: true,
		},
	}
	for a, semi := range s.attached {
		st.Replicas = append(st.Replicas, s.w.server(a).name)
		if semi {
			st.SemiSync.Clients++
		}
	}
	st.Replicas = topology.SortAddrs(st.Replicas)
	if s.hasStranger {
		st.UnnamedReplicas, st.SemiSync.Clients = 1, st.SemiSync.Clients+1
	}
	if !s.crowded.IsZero() {
		st.Connections = st.MaxConnections
	}
	st.Events = &topology.Events{Enabled: s.event, ReadOnly: s.readOnly}
	if s.source == "" {
		return st
	}
	src := topology.Source{
		Addr: s.source, IO: s.io, SQL: topology.ThreadNo, NeverConnected: s.untried, GTID: !s.byFile,
		IOError: s.ioError, IOErrno: errno(s.ioError), SQLError: s.sqlError, SQLErrno: errno(s.sqlError),
		HeartbeatPeriod: topology.Duration(s.w.timing.Beat),
	}
	if s.sql {
		src.SQL = topology.ThreadYes
		if s.io == topology.ThreadYes { // MariaDB's knows no lag while the source is lost
			lag := topology.Duration(0)
			if len(s.relay) > 0 {
				lag = topology.Duration(time.Since(s.got[s.relay[0]]).Truncate(time.Second))
			}
			src.Lag = &lag
		}
	}
	if of := s.w.server(s.source); of != nil && !s.untried {
		src.SourceID = strconv.Itoa(int(of.id))
	}
	if s.received != nil {
		src.Received = gtid.MustParse(s.received.gtid())
	}
	st.Sources = []topology.Source{src}
	return st
}

// acknowledges reports whether this replica's connection is a semi-sync one.
func (s *server) acknowledges() bool {
	src := s.w.server(s.source)
	return src != nil && src.attached[s.addr]
}

// errno is the number at the beginning of an error's text.
func errno(text string) int {
	number, _, _ := strings.Cut(text, ":")
	n, _ := strconv.Atoi(number)
	return n
}

// set is gtid_executed, or on MariaDB gtid_binlog_state: of each origin the newest number.
func (s *server) set() gtid.Set {
	if s.w.options.MySQL {
		return mysqlSet(xslices.Filter(s.log, func(t *txn) bool { return s.commits[t] == nil }))
	}
	if s.counted == len(s.log) && s.heads != nil {
		return s.executed
	}
	newest := map[uint32]uint64{}
	var order []uint32
	for _, t := range s.log {
		if newest[t.origin] == 0 {
			order = append(order, t.origin)
		}
		newest[t.origin] = t.seq
	}
	s.heads = []string{}
	for _, o := range order {
		s.heads = append(s.heads, "0-"+strconv.Itoa(int(o))+"-"+strconv.FormatUint(newest[o], 10))
	}
	s.counted = len(s.log)
	s.executed = gtid.MustParse(strings.Join(s.heads, ","))
	return s.executed
}
