// Package binlog reads transactions from the binary logs of a server, and writes them as SQL that
// repeats or reverts them.
//
// go-mysql logs in, reads packets and parses events. It trusts the server: it allocates memory for
// any size in an event, and panics on malformed ones. So this package checks or decodes the parts
// of events that contain sizes, and limits the memory for each event and transaction.
//
// A child process with a memory limit could replace these checks. But its start alone takes 29 ms
// of CPU time and 32 MB, and after a rack failure the leader reads the logs of many servers.
package binlog
