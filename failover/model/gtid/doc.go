// Package gtid implements the GTID sets of MySQL and MariaDB. It determines which of two servers
// has executed more transactions.
//
// # Guarantees
//
// A [Set] is a mathematical set of transactions. Every operation is exact, total and deterministic,
// and never changes its operands. Goroutines may share a Set. Sets are ordered by inclusion, which
// is a partial order: [Set.Compare] returns Divergent if each set has a transaction that the other
// lacks. This package never ranks such sets. Parsing takes linear time in the length of the text
// (n log n if it is unsorted). All other operations are linear in the number of intervals.
//
// Texts come from servers and other sidecars, and are not trusted. A text longer than 4 MiB is an
// error.
//
// The package has no clock, no I/O and no logging.
//
// # MySQL
//
// A transaction is (server uuid, tag, number). The tag is optional and exists since MySQL 8.3. The
// operations match GTID_SUBSET and GTID_SUBTRACT, and are tested against the recorded answers of a
// real server.
//
// # MariaDB
//
// A transaction is (domain, server, sequence number). The entry 0-1-100 means "all transactions
// that server 1 wrote in domain 0, up to 100". So a full state (gtid_binlog_state) is a vector
// clock over pairs of domain and server, and inclusion of states is an exact partial order.
//
// A position (gtid_binlog_pos, gtid_slave_pos, gtid_current_pos) has less information than a state.
// It has one entry per domain, and only implies the earlier transactions of other servers.
// gtid_current_pos has the least: it omits a domain whose last transaction in the binary log has
// the ID of another server. Therefore 0-1-100 and 0-2-105 are Divergent here. The second may be a
// continuation of the first, but the two strings do not show that.
//
// With gtid_strict_mode, the history of a domain is linear. A server that has the head of a state
// then has the whole state. To check whether a has all transactions of b, use
//
//	stateOfA.Contains(stateOfB.Heads())
//
// This also works if the state of a has lost the entry of an old server, as on a replica that was
// built from a backup. The state of such a replica is the union of its gtid_binlog_state and its
// gtid_slave_pos.
//
// # Limitations
//
// A set says nothing about the content of the transactions: two servers with equal sets may have
// different data. After a reset (RESET MASTER, RESET BINARY LOGS AND GTIDS), a server reuses old
// numbers for new transactions. A set cannot show that.
package gtid
