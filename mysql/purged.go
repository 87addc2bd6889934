package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The files of a MariaDB server show the gaps in its binary log that its readings no longer show.

// purged returns the position after which the binary logs of a read-only MariaDB server have no
// gap. The result is false if the logs were not read. The statements can wait for the disk, so they
// are not sent while those of an earlier test are running.
func (a *actor) purged(ctx context.Context) (position gtid.Set, isKnown bool) {
	if !strings.Contains(a.session.Version, "MariaDB") {
		return position, true
	}
	ready, err := a.session.QueryOne(ctx, "SELECT NOT ("+whileWritable+") AND @@GLOBAL.log_bin AND COUNT(*) = 0 AS ok, "+
		"@@GLOBAL.max_binlog_size AS size FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SHOW BIN%'")
	if err != nil || ready.First()["ok"] != "1" {
		return position, false
	}
	logs, err := a.session.QueryOne(ctx, "SHOW BINARY LOGS")
	if err != nil {
		return position, false
	}
	for n, file := range filesAfterGaps(logs, ready.First().Integer("size")) {
		before, first, err := a.logStart(ctx, file)
		if err != nil {
			return gtid.Set{}, false
		}
		if n == 0 {
			position = before
		}
		position = position.Union(skippedBefore(first, before))
	}
	return position.Heads(), true
}

// filesAfterGaps returns the oldest binary log, and the newest files that may follow a restart:
// the file before them is not full.
func filesAfterGaps(logs sqltext.Result, full int) (names []string) {
	const newest = 3
	for n, file := range logs {
		if n == 0 || logs[n-1].Integer("File_size") < full {
			names = append(names, file["Log_name"])
		}
	}
	if len(names) > 1+newest {
		names = slices.Delete(names, 1, len(names)-newest)
	}
	return names
}

// logStart returns the GTID state at the start of a binary log, and the first GTID in it; empty if
// there is none. It reads no event after that GTID, because such an event can be large.
func (a *actor) logStart(ctx context.Context, file string) (before gtid.Set, first string, err error) {
	const fewestEvents, mostEvents = 4, 7 // up to the first GTID
	for limit := fewestEvents; limit <= mostEvents; limit++ {
		events, err := a.session.QueryOne(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN %s LIMIT %d", sqltext.Quote(file), limit))
		if err != nil {
			return before, "", err
		}
		for _, event := range events {
			switch event["Event_type"] {
			case "Gtid_list":
				if before, err = gtid.ParseMariaDB(strings.Trim(event["Info"], "[]")); err != nil {
					return before, "", err
				}
			case "Gtid": // for example "BEGIN GTID 0-1-12 cid=7"
				_, rest, _ := strings.Cut(event["Info"], "GTID ")
				first, _, _ = strings.Cut(rest, " ")
				return before, first, nil
			}
		}
		if len(events) < limit {
			break
		}
	}
	return before, "", nil
}

// skippedBefore returns the position before a GTID if the state of the binary log does not reach
// it; otherwise it is empty. The server ID in the result is a guess.
func skippedBefore(first string, state gtid.Set) gtid.Set {
	n := dialect.Sequence(first)
	if n < 2 {
		return gtid.Set{}
	}
	previous, _ := gtid.ParseMariaDB(fmt.Sprint(first[:strings.LastIndex(first, "-")+1], n-1)) // empty if it is invalid
	if previous.SharesDomain(state) && previous.AheadOf(state).Empty() {
		return gtid.Set{}
	}
	return previous
}
