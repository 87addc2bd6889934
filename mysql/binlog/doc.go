// Package binlog reads transactions from the binary logs of a server. [Logs.Save] copies their
// events, and writes them as SQL for people. [Logs.PlanRevert] inverts their row events as bytes,
// and proves the result of a revert from the events that it has logged.
//
// Only what is on a list can be reverted: the events in transaction.go, the statements in
// statement.go, and the tables and columns in obstacle.go. later.go lists what may follow.
//
// go-mysql logs in, reads packets and parses events. It trusts the server: it allocates memory for
// any size in an event, and panics on malformed ones. So this package checks or decodes the parts
// of events that contain sizes, and limits the memory for each event and transaction.
//
// A child process with a memory limit could replace these checks. But its start alone takes 29 ms
// of CPU time and 32 MB, and after a rack failure the leader reads the logs of many servers.
package binlog
