package mysql

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// confirmedCommits is how far a server had committed before a fence ended its first session. With
// the wait point AFTER_SYNC, a transaction that waits for a replica is in the binary log, but is
// not committed. So no client has seen a later transaction succeed.
type confirmedCommits struct {
	wasRead bool
	// isKnown is false if commits did not wait, or if the fence may confirm some.
	isKnown  bool
	executed gtid.Set // MySQL
	// MariaDB's GTIDs include the waiting transactions, but its snapshot position does not.
	file   string
	offset int
}

const snapshotPosition = "SHOW GLOBAL STATUS LIKE 'Binlog\\_snapshot\\_%'"

// proofLimit limits how long a fence waits for each of the two readings.
const proofLimit = time.Second

// readConfirmed reads a.confirmed, unless that was tried. After an error, the session is unusable.
func (a *actor) readConfirmed(ctx context.Context, s *session.Session) error {
	if a.confirmed.wasRead || a.limits.NeedsEvidence {
		return nil
	}
	a.confirmed.wasRead = true
	ctx, cancel := context.WithTimeout(ctx, a.allow(proofLimit))
	defer cancel()
	r, err := s.Read(ctx)
	if err != nil || !r.State.SemiSync.WaitsWithoutLimit() || r.State.SemiSync.WaitPoint != "AFTER_SYNC" {
		return err
	}
	list, err := a.processes(ctx, s)
	if err != nil || slices.ContainsFunc(list, a.mayBeConfirmed) {
		return err
	}
	if !r.IsMariaDB() {
		a.confirmed.executed, a.confirmed.isKnown = r.State.Executed, true
		return nil
	}
	result, err := s.QueryOne(ctx, snapshotPosition)
	status := result.Pairs()
	a.confirmed.file, a.confirmed.offset = status["binlog_snapshot_file"], status.Integer("binlog_snapshot_position")
	a.confirmed.isKnown = err == nil && a.confirmed.file != ""
	return err
}

// mayBeConfirmed reports whether a fence does not end a session that may commit data of users.
func (a *actor) mayBeConfirmed(line sqltext.Row) bool {
	if slices.Contains(a.cfg.KeepSessionsOf, line["User"]) {
		return true
	}
	isHeartbeat := strings.Contains(line["Info"], heartbeatMark)
	changesNoRow := line["Info"] == "" || slices.Contains([]string{"SELECT", "SHOW", "SET"}, statementKind(line["Info"]))
	return slices.Contains(a.keep(), line["User"]) && !isHeartbeat && !changesNoRow
}

// noteUnconfirmed records the transactions whose sessions the fence has ended before their commit.
// executed is from the request that made the server read-only. Without the record, an operator has
// to revert them.
func (a *actor) noteUnconfirmed(ctx context.Context, executed gtid.Set) {
	if !a.confirmed.isKnown {
		return
	}
	set, err := a.unconfirmed(ctx, executed)
	if err == nil && !set.Empty() {
		err = a.announce(model.Change{Unconfirmed: &set})
	}
	if err != nil {
		a.log.Warn("unconfirmed commits not recorded", "error", err)
	}
}

// listedGTID matches the description of a GTID event of MariaDB.
var listedGTID = regexp.MustCompile(`\bGTID (\d+-\d+)-(\d+)\b`)

func (a *actor) unconfirmed(ctx context.Context, executed gtid.Set) (gtid.Set, error) {
	if a.confirmed.file == "" {
		return executed.Subtract(a.confirmed.executed), nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.allow(proofLimit))
	defer cancel()
	const eventsBeforeGTID = 3 // such as checkpoints
	events, err := a.session.QueryOne(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN %s FROM %d LIMIT %d",
		sqltext.Quote(a.confirmed.file), a.confirmed.offset, eventsBeforeGTID+1))
	for _, line := range events {
		if first := listedGTID.FindStringSubmatch(line["Info"]); line["Event_type"] == "Gtid" && first != nil {
			upToFirst, err := gtid.ParseMariaDB(first[1] + "-" + first[2])
			return executed.EntriesSharedWith(upToFirst).Subtract(upToFirst.Subtract(upToFirst.Ends())), err
		}
	}
	return gtid.Set{}, err
}
