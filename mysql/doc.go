// Package mysql reads the state of database servers and changes them: MariaDB from 10.5 on, MySQL
// 8.0, 8.4 and 9.x.
//
// A [Prober] reads one server over one connection, which it keeps. It needs one round trip and ends
// before the deadline of its context. The view says whether the server refuses Remora, does not
// listen or does not answer. If the kept connection breaks, the prober reports it immediately.
//
// [Servers] executes the steps of a plan on the servers. Each step is idempotent: it reads the
// state, changes what differs and verifies the result. An error is an [*Error], which contains the
// act, the server and the statement, and says whether the server answered.
//
// The package makes no decisions: whether transactions may be lost, and which server becomes the
// primary, is decided before a step. It creates no users and does not change configuration files.
//
// # Privileges
//
// docs/reference/privileges.md has the statements that grant the privileges. If one is missing, a
// prober reads what it can, and the view names the privilege. It returns no state without the state
// of replication, because a replica would look like a primary.
//
// # Secrets
//
// Errors and logs contain no passwords. In statements they are replaced, and the text of a syntax
// error is omitted, because the server quotes the statement in it.
package mysql
