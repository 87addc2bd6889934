// Package client connects to MySQL and MariaDB servers.
//
// go-sql-driver/mysql logs in and executes statements without a result. This package reads results
// itself: to read the state of a server, the driver needs 2 to 3 times the CPU time and 15 times
// the memory, and a sidecar reads thousands of servers. It also reads from idle connections,
// because Remora has to know immediately when a server dies; the driver would only notice it at the
// next statement.
package client
