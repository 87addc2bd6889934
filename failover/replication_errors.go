package failover

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/topology"
)

// remedy says what Remora does about a replication thread that stopped with an error.
type remedy int

const (
	byHand    remedy = iota // an operator must correct it: a start would fail again, or hide different data
	awaitIt                 // the source lacks the next transaction: start again after it has caught up
	startIt                 // the cause may be gone: start again
	refetchIt               // the relay log is damaged: delete it and receive it again
)

// replicationError describes an error that stops a replication thread.
type replicationError struct {
	remedy remedy
	means  string // "duplicate key", for the finding
	advice string // what an operator should do; empty: only wait
}

// Advice for several errors.
const (
	adviseData = "the data differ from the source's: compare the row on both, correct it or clone the replica again; " +
		"never skip it blindly"
	adviseSchema = "the schema differs from the source's: compare the table on both, correct it or clone the replica again"
	adviseLogin  = "check the replication account, its host, its privileges and TLS on the source"
	adviseSpace  = "free some disk space there if the error returns"
	adviseSetup  = "read the server's error log, and set its replication up again"
	adviseTwin   = "give each server a server_id and a server_uuid (auto.cnf) of its own, then start replication"
	adviseRoom   = "raise the limit that the error names on both servers, then start replication"
)

// replicationErrors lists the known errors of both flavors by number. Numbers above 13000 are those
// of MySQL's error log, which the replication threads use since 8.0. Other errors need an operator.
var replicationErrors = map[int]replicationError{
	// The network or the source was not available.
	1040: {startIt, "the source had no connection left", ""},
	1053: {startIt, "the server was shutting down", ""},
	1152: {startIt, "the connection was aborted", ""},
	1158: {startIt, "a network error", ""},
	1159: {startIt, "a network timeout", ""},
	1160: {startIt, "a network error", ""},
	1161: {startIt, "a network timeout", ""},
	1189: {startIt, "a network error", ""},
	1190: {startIt, "a network error", ""},
	1203: {startIt, "the account had no connection left on the source", ""},
	1218: {startIt, "the source could not be reached", ""},
	1226: {startIt, "the account had used up a limit on the source", ""},
	2002: {startIt, "the source could not be reached", ""},
	2003: {startIt, "the source could not be reached", ""},
	2005: {startIt, "the name of the source could not be resolved", ""},
	2006: {startIt, "the source went away", ""},
	2013: {startIt, "the connection to the source was lost", ""},
	2055: {startIt, "the connection to the source was lost", ""},

	// Other temporary errors.
	1021:  {startIt, "a disk was full", adviseSpace},
	1037:  {startIt, "there was no memory", ""},
	1041:  {startIt, "there was no memory", ""},
	1114:  {startIt, "a table or disk was full", adviseSpace},
	1205:  {startIt, "a lock wait timed out", ""},
	1213:  {startIt, "a deadlock", ""},
	1317:  {startIt, "a statement was interrupted", ""},
	1595:  {startIt, "the relay log could not be written", adviseSpace},
	1623:  {startIt, "the heartbeat of the source was invalid", ""},
	1927:  {startIt, "its connection was killed", ""},
	1964:  {startIt, "a transaction before it failed", ""},
	3030:  {startIt, "a parallel worker before it failed", ""},
	13115: {startIt, "an event was damaged on the network", ""},
	13118: {startIt, "the heartbeat of the source was invalid", ""},
	13120: {startIt, "a query to the source failed", ""},
	13122: {startIt, "the relay log could not be written", adviseSpace},

	// The relay log is damaged, but the source still has the transactions.
	1594:  {refetchIt, "the relay log cannot be read", ""},
	1201:  {refetchIt, "the relay log cannot be opened", adviseSetup},
	1872:  {refetchIt, "the relay log cannot be opened", adviseSetup},
	13124: {refetchIt, "the relay log cannot be opened", adviseSetup},
	13121: {refetchIt, "the relay log cannot be read", ""},

	// The data differ.
	1032: {byHand, "a row is missing", adviseData},
	1062: {byHand, "duplicate key", adviseData},
	1169: {byHand, "duplicate key", adviseData},
	1451: {byHand, "a foreign key forbids it", adviseData},
	1452: {byHand, "a foreign key forbids it", adviseData},
	1007: {byHand, "the database exists already", adviseSchema},
	1008: {byHand, "there is no such database", adviseSchema},
	1049: {byHand, "there is no such database", adviseSchema},
	1050: {byHand, "the table exists already", adviseSchema},
	1051: {byHand, "there is no such table", adviseSchema},
	1054: {byHand, "there is no such column", adviseSchema},
	1060: {byHand, "the column exists already", adviseSchema},
	1091: {byHand, "there is no such column or key", adviseSchema},
	1146: {byHand, "there is no such table", adviseSchema},
	1396: {byHand, "an account exists already, or is missing", adviseSchema},
	1666: {byHand, "the source logs rows and the replica logs statements",
		"set binlog_format=ROW on the replica, then start replication"},
	1535: {byHand, "the tables differ", adviseSchema},
	1677: {byHand, "a column has another type", adviseSchema},

	// The GTID sets or binary logs do not match.
	1236: {awaitIt, "the source cannot send what comes next",
		"its binary logs were purged, or the histories differ: the message says which; clone the replica again"},
	1590: {byHand, "an incident on the source", "the source lost events: clone the replica again"},
	1950: {byHand, "a GTID out of order", "somebody wrote on the replica: follow docs/operations.md#a-diverged-server"},
	1951: {byHand, "its position is missing on the source", "the histories differ: clone the replica again"},
	1955: {awaitIt, "its position is missing on the source", "the histories differ: clone the replica again"},
	13114: {awaitIt, "the source cannot send what comes next",
		"its binary logs were purged, or the histories differ: the message says which; clone the replica again"},
	13119: {byHand, "an incident on the source", "the source lost events: clone the replica again"},

	// The configuration is wrong.
	1044: {byHand, "the source denied access", adviseLogin},
	1045: {byHand, "the source denied access", adviseLogin},
	1129: {byHand, "the source blocks the host",
		"FLUSH LOCAL HOSTS on the source (MySQL: TRUNCATE TABLE performance_schema.host_cache)"},
	1130:  {byHand, "the source denied access to the host", adviseLogin},
	1142:  {byHand, "a privilege is missing", adviseLogin},
	1153:  {byHand, "an event is larger than max_allowed_packet", adviseRoom},
	1197:  {byHand, "a transaction is larger than max_binlog_cache_size", adviseRoom},
	1227:  {byHand, "a privilege is missing", adviseLogin},
	1593:  {byHand, "a fatal error", "equal server ids or UUIDs, or settings that do not fit: the message says which"},
	1698:  {byHand, "the source denied access", adviseLogin},
	2026:  {byHand, "TLS failed", adviseLogin},
	2059:  {byHand, "a login plugin is missing", adviseLogin},
	2061:  {byHand, "the login plugin requires TLS", adviseLogin},
	3159:  {byHand, "the source requires TLS", adviseLogin},
	4052:  {byHand, "another replica has its server id", adviseTwin},
	13117: {byHand, "a fatal error", "equal server ids or UUIDs, or settings that do not fit: the message says which"},
	13125: {byHand, "an event is larger than max_allowed_packet", adviseRoom},
	13146: {byHand, "a column has another type", adviseSchema},
}

// stop is an error with which a replication thread stopped, and its description.
type stop struct {
	number int
	replicationError
}

// newStop finds the description of an error. An unknown error needs an operator.
func newStop(number int, text string) stop {
	known := replicationErrors[number]
	if known.remedy == awaitIt {
		for _, u := range unsent {
			if strings.Contains(text, u.says) {
				known = u.replicationError
			}
		}
	}
	return stop{number, known}
}

// unsent recognises, by their text, reasons for which a source does not send the next transaction.
// The texts are the same in every language of the servers. Purged logs and different histories are
// not among them: there, a start would fail until the source has written enough, and then succeed
// with wrong data.
var unsent = []struct {
	says string
	replicationError
}{
	{"memory allocation failed reading log event", replicationError{startIt, "the source had no memory", ""}},
	{"I/O error reading", replicationError{startIt, "the source could not read its binary log",
		"check the source's disk if the error returns"}},
	{"truncated in the middle of event", replicationError{startIt, "the source's binary log ends within an event",
		"free some space on the source if the error returns; if it stays, switch over to another server"}},
	{"max_allowed_packet", replicationError{byHand, "an event is larger than max_allowed_packet", adviseRoom}},
	{"same server_uuid/server_id", replicationError{byHand, "another replica has its server id or UUID", adviseTwin}},
	{"GTID_MODE", replicationError{byHand, "the source's gtid_mode is not ON",
		"set gtid_mode on the source, then start replication"}},
}

// stoppedBy lists the errors of the stopped threads of a channel, the worst first; none if both run
// or stopped without an error.
func stoppedBy(src *topology.Source) []stop {
	var stops []stop
	if src.SQL == topology.ThreadNo && (src.SQLErrno != 0 || src.SQLError != "") {
		stops = append(stops, newStop(src.SQLErrno, src.SQLError))
	}
	if src.IO == topology.ThreadNo && (src.IOErrno != 0 || src.IOError != "") {
		stops = append(stops, newStop(src.IOErrno, src.IOError))
	}
	if len(stops) == 2 && stops[0].remedy > stops[1].remedy {
		stops[0], stops[1] = stops[1], stops[0]
	}
	return stops
}

// stoppedManually says that a thread stopped without an error. An error of one thread does not stop the
// other one.
func stoppedManually(src *topology.Source) bool {
	return src.SQL == topology.ThreadNo && src.SQLErrno == 0 && src.SQLError == "" ||
		src.IO == topology.ThreadNo && src.IOErrno == 0 && src.IOError == ""
}

// remedyOf says what to do about a channel that errors stopped. If one of them needs an operator,
// Remora does nothing.
func remedyOf(stops []stop) remedy {
	if len(stops) == 0 {
		return byHand
	}
	first := stops[0].remedy
	if first == startIt && len(stops) == 2 {
		return stops[1].remedy // this also starts the other thread
	}
	return first
}

// String says what an error means: "error 1062 (duplicate key)".
func (s stop) String() string {
	switch {
	case s.means != "":
		return fmt.Sprintf("error %d (%s)", s.number, s.means)
	case s.number == 0:
		return "an error without a number"
	default:
		return fmt.Sprintf("error %d", s.number)
	}
}
