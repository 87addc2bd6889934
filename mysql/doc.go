// Package mysql changes and tests database servers: MariaDB from 10.5 on, MySQL 8.0, 8.4 and 9.x.
// Package probe reads their state, and package session has the connections of both.
//
// [Servers] executes the steps of a plan on the servers. Each step is idempotent: it reads the
// state, changes what differs and verifies the result. An error is an [*Error], which contains the
// act, the server and the statement, and says whether the server answered.
//
// The package makes no decisions: whether transactions may be lost, and which server becomes the
// primary, is decided before a step. It creates no users and does not change configuration files.
//
// # Secrets
//
// Errors and logs contain no passwords. In statements they are replaced, and the text of a syntax
// error is omitted, because the server quotes the statement in it.
package mysql
