// Package standin replaces ProxySQL 2.7 if that is not installed. It implements the admin interface
// and the routing of client connections to hostgroups.
//
// It reproduces the behavior on which a program that controls ProxySQL depends, especially the
// pitfalls. The admin interface has the schema and the layers (memory, runtime, disk). Transactions
// have no effect, only the first of several statements runs, and errors have the number 1045. Users
// can create tables in memory. Runtime tables are refreshed only if they are named in lower case.
//
// For clients, it holds statements while a hostgroup has no server, and returns error 9001 after
// the time limit. OFFLINE_HARD drops sessions, while transactions survive OFFLINE_SOFT. It discards
// a reply if the server has gone offline meanwhile. It also implements silent retries, multiplexing
// and the conditions that disable it.
//
// It follows ProxySQL 3.0.14 where the tests show a difference: in mysql-server_capabilities, in
// the count of affected rows, and in the error for an unknown variable.
//
// It does not implement ProxySQL's monitor (the tables are empty), cluster, query cache, mirroring,
// TLS, compression or LOAD DATA LOCAL. Query rules support only matching, destination, retries and
// multiplex. The conformance tests also run against the real ProxySQL if it is installed.
package standin
