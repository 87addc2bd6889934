package binlog

import (
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// lastCommits finds the wanted transactions that may all have been waiting for a replica when their
// server crashed. The binary log does not say whether they were, but it shows when they were not:
//   - A shutdown writes a stop event, and on MySQL confirms the waiting commits.
//   - A transaction after a restart has no other transaction before it in the same run.
//   - A session whose commit waits writes no second transaction. MySQL logs the session.
//   - While one group of commits waits, MariaDB writes at most one more, which keeps LOCK_log
//     (MYSQL_BIN_LOG::trx_group_commit_leader).
type lastCommits struct {
	// found is the result, when the server has started again.
	found gtid.Set

	wanted       gtid.Set // of this run
	followsOther bool
	isOver       bool
	groups       int
	lastGroup    uint64
	sessions     map[uint32]gtid.Set // the transaction of each
}

const mostWaitingGroups = 2

// begin notes the first event of a transaction.
func (l *lastCommits) begin(event *replication.BinlogEvent, id gtid.Set, isWanted bool) {
	if !isWanted {
		l.followsOther, l.isOver = true, l.isOver || !l.wanted.Empty()
		return
	}
	if e, isMariaDB := event.Event.(*replication.MariadbGTIDEvent); isMariaDB {
		if e.CommitID == 0 || e.CommitID != l.lastGroup { // 0: a group of one
			l.groups++
		}
		l.lastGroup = e.CommitID
	}
	l.wanted = l.wanted.Union(id)
	l.isOver = l.isOver || !l.followsOther || l.groups > mostWaitingGroups
}

// add notes any other event. now is the wanted transaction that it may belong to, or nil.
func (l *lastCommits) add(event *replication.BinlogEvent, now *transaction) {
	if l.isOver {
		return
	}
	switch e := event.Event.(type) {
	case *replication.QueryEvent:
		if now != nil {
			l.noteSession(e.SlaveProxyID, now.id)
		}
	case *replication.FormatDescriptionEvent:
		if isFirstOfRun := e.CreateTimestamp != 0; isFirstOfRun {
			l.found, l.followsOther, l.isOver = l.wanted, false, !l.wanted.Empty()
		}
	}
	if event.Header.EventType == replication.STOP_EVENT && !l.wanted.Empty() {
		l.isOver = true
	}
}

func (l *lastCommits) noteSession(session uint32, id gtid.Set) {
	if earlier, isKnown := l.sessions[session]; isKnown && !earlier.Equal(id) {
		l.isOver = true
	}
	if l.sessions == nil {
		l.sessions = map[uint32]gtid.Set{}
	}
	l.sessions[session] = id
}
