package assess

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// remedy describes what Remora does about a replication thread that stopped with an error.
type remedy int

// The remedies, the most severe first.
const (
	ByHand    remedy = iota // an operator must correct it: a start would fail again, or hide different data
	AwaitIt                 // the source lacks the next transaction: start again after it has caught up
	startIt                 // the cause may be gone: start again
	RefetchIt               // the relay log is damaged: delete it and receive it again
)

// replicationError describes an error that stops a replication thread.
type replicationError struct {
	Remedy remedy
	Means  string // "duplicate key", for the finding
}

// ReplicationErrors lists the known errors of both flavors by number. Numbers above 13000 are those
// of MySQL's error log, which the replication threads use since 8.0. For other errors of an
// applier, see [Server.StoppedAtUnknownError].
var ReplicationErrors = map[int]replicationError{
	// The network or the source was not available.
	1040: {startIt, "too many connections on the source"},
	1053: {startIt, "the server was shutting down"},
	1152: {startIt, "the connection was aborted"},
	1158: {startIt, "a network error"},
	1159: {startIt, "a network timeout"},
	1160: {startIt, "a network error"},
	1161: {startIt, "a network timeout"},
	1189: {startIt, "a network error"},
	1190: {startIt, "a network error"},
	1203: {startIt, "the account has too many connections on the source"},
	1218: {startIt, "the source could not be reached"},
	1226: {startIt, "the account exceeded a resource limit on the source"},
	2002: {startIt, "the source could not be reached"},
	2003: {startIt, "the source could not be reached"},
	2005: {startIt, "the source's host name could not be resolved"},
	2006: {startIt, "the source closed the connection"},
	2013: {startIt, "the connection to the source was lost"},
	2055: {startIt, "the connection to the source was lost"},

	// Other temporary errors.
	1021:  {startIt, "a disk was full"},
	1037:  {startIt, "the server ran out of memory"},
	1041:  {startIt, "the server ran out of memory"},
	1114:  {startIt, "a table or disk was full"},
	1205:  {startIt, "a lock wait timed out"},
	1213:  {startIt, "a deadlock"},
	1317:  {startIt, "a statement was interrupted"},
	1595:  {startIt, "the relay log could not be written"},
	1623:  {startIt, "the source sent an invalid heartbeat"},
	1927:  {startIt, "the replication thread was killed"},
	1964:  {startIt, "an earlier transaction failed"},
	3030:  {startIt, "another parallel worker failed"},
	13115: {startIt, "an event was corrupted in transit"},
	13118: {startIt, "the source sent an invalid heartbeat"},
	13120: {startIt, "a query to the source failed"},
	13122: {startIt, "the relay log could not be written"},

	// The relay log is damaged, but the source still has the transactions.
	1594:  {RefetchIt, "the relay log cannot be read"},
	1201:  {RefetchIt, "the relay log cannot be opened"},
	1872:  {RefetchIt, "the relay log cannot be opened"},
	13124: {RefetchIt, "the relay log cannot be opened"},
	13121: {RefetchIt, "the relay log cannot be read"},

	// The data differ.
	1032: {ByHand, "a row is missing"},
	1062: {ByHand, "duplicate key"},
	1169: {ByHand, "duplicate key"},
	1451: {ByHand, "a foreign key constraint failed"},
	1452: {ByHand, "a foreign key constraint failed"},
	1007: {ByHand, "the database already exists"},
	1008: {ByHand, "the database does not exist"},
	1049: {ByHand, "the database does not exist"},
	1050: {ByHand, "the table already exists"},
	1051: {ByHand, "the table does not exist"},
	1054: {ByHand, "the column does not exist"},
	1060: {ByHand, "the column already exists"},
	1091: {ByHand, "the column or key does not exist"},
	1146: {ByHand, "the table does not exist"},
	1396: {ByHand, "an account statement such as CREATE USER or DROP USER failed"},
	1666: {ByHand, "the source uses `binlog_format=ROW`, but the replica uses `binlog_format=STATEMENT`"},
	1535: {ByHand, "the tables differ"},
	1677: {ByHand, "a column has a different type"},

	// The GTID sets or binary logs do not match.
	1236:  {AwaitIt, "the source cannot send the next transaction"},
	1590:  {ByHand, "the source logged an incident event"},
	1950:  {ByHand, "a GTID is out of order"},
	1951:  {ByHand, "the replica's position is not in the source's binary log"},
	1955:  {AwaitIt, "the replica's position is not in the source's binary log"},
	13114: {AwaitIt, "the source cannot send the next transaction"},
	13119: {ByHand, "the source logged an incident event"},

	// The configuration is wrong.
	1044:  {ByHand, "the source denied access"},
	1045:  {ByHand, "the source denied access"},
	1129:  {ByHand, "the source has blocked the replica's host"},
	1130:  {ByHand, "the source does not allow connections from the replica's host"},
	1142:  {ByHand, "a privilege is missing"},
	1153:  {ByHand, "an event is larger than max_allowed_packet"},
	1197:  {ByHand, "a transaction is larger than max_binlog_cache_size"},
	1227:  {ByHand, "a privilege is missing"},
	1593:  {ByHand, "a fatal error"},
	1698:  {ByHand, "the source denied access"},
	2026:  {ByHand, "TLS failed"},
	2059:  {ByHand, "an authentication plugin is missing"},
	2061:  {ByHand, "the authentication plugin requires TLS"},
	3159:  {ByHand, "the source requires TLS"},
	4052:  {ByHand, "another replica has the same server ID"},
	13117: {ByHand, "a fatal error"},
	13125: {ByHand, "an event is larger than max_allowed_packet"},
	13146: {ByHand, "a column has a different type"},
}

// Stop is an error with which a replication thread stopped, and its description.
type Stop struct {
	number int
	replicationError
}

// NewStop finds the description of an error. An unknown one has the remedy [ByHand].
func NewStop(number int, text string) Stop {
	known := ReplicationErrors[number]
	if known.Remedy == AwaitIt {
		for _, u := range Unsent {
			if strings.Contains(text, u.Says) {
				known = u.replicationError
			}
		}
	}
	if number == fatalError && unreadableEvent.MatchString(text) {
		known = replicationError{RefetchIt, "the relay log cannot be read"}
	}
	return Stop{number, known}
}

// fatalError is MySQL's error for many causes. Only its text shows a damaged relay log.
const fatalError = 13117

// unreadableEvent matches the errors of MySQL's reader of log files (sql/binlog_istream.cc). They
// are not translated.
var unreadableEvent = regexp.MustCompile(`corrupted data in log event|I/O error reading log event|` +
	`truncated in the middle of event|Found invalid (Format description )?event|crc check failed|bad magic number`)

// Unsent recognises, by their text, reasons for which a source does not send the next transaction.
// The texts are the same in every language of the servers. Purged logs and different histories are
// not among them: there, a start would fail until the source has written enough, and then succeed
// with wrong data.
var Unsent = []struct {
	Says string
	replicationError
}{
	{"memory allocation failed reading log event", replicationError{startIt, "the source ran out of memory"}},
	{"I/O error reading", replicationError{startIt, "the source could not read its binary log"}},
	{"truncated in the middle of event", replicationError{startIt, "the source's binary log ends in the middle of an " +
		"event"}},
	{"max_allowed_packet", replicationError{ByHand, "an event is larger than max_allowed_packet"}},
	{"same server_uuid/server_id", replicationError{ByHand, "another replica has the same server ID or UUID"}},
	{"GTID_MODE", replicationError{ByHand, "the source's gtid_mode is not ON"}},
}

// stoppedBy lists the errors of the stopped threads of a channel, the worst first; none if both run
// or stopped without an error.
func stoppedBy(src *topology.Source) []Stop {
	var stops []Stop
	if src.SQL == topology.ThreadNo && (src.SQLErrno != 0 || src.SQLError != "") {
		stops = append(stops, NewStop(src.SQLErrno, src.SQLError))
	}
	if src.IO == topology.ThreadNo && (src.IOErrno != 0 || src.IOError != "") {
		stops = append(stops, NewStop(src.IOErrno, src.IOError))
	}
	if len(stops) == 2 && stops[0].Remedy > stops[1].Remedy {
		stops[0], stops[1] = stops[1], stops[0]
	}
	return stops
}

// RemedyOf returns what Remora does about a channel that errors have stopped. If one of them needs
// an operator, Remora does nothing.
func RemedyOf(stops []Stop) remedy {
	if len(stops) == 0 {
		return ByHand
	}
	first := stops[0].Remedy
	if first == startIt && len(stops) == 2 {
		return stops[1].Remedy // this also starts the other thread
	}
	return first
}

// String returns the number and the meaning of the error: "error 1062 (duplicate key)".
func (s Stop) String() string {
	switch {
	case s.Means != "":
		return fmt.Sprintf("error %d (%s)", s.number, s.Means)
	case s.number == 0:
		return "an unknown error (no error code)"
	default:
		return fmt.Sprintf("error %d", s.number)
	}
}

// errorPosition matches the positions with which the servers begin and end the error of an applier.
var errorPosition = regexp.MustCompile(`^Worker \d+ failed executing transaction .*?end_log_pos \d+; |` +
	`, Error_code: \d+; handler error.*$`)

// Gist returns the error of an applier without positions. The rest names the table, if the server
// does.
func Gist(text string) string {
	return strings.TrimRight(errorPosition.ReplaceAllString(text, ""), ". ")
}

// purgedLogs matches the texts with which MariaDB and MySQL refuse a position that is older than
// their binary logs. They are not translated.
var purgedLogs = regexp.MustCompile(`Could not find GTID state requested by slave|` +
	`(master|source) (has )?purged (required )?binary logs`)

// NeedsPurgedLogs reports whether the source has refused the channel, because it has purged the
// binary logs after its position.
func (x *Channel) NeedsPurgedLogs() bool {
	isRefused := x.IO == topology.ThreadNo && ReplicationErrors[x.IOErrno].Remedy == AwaitIt
	return isRefused && purgedLogs.MatchString(x.IOError)
}
