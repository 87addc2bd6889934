// Package doctor finds settings of servers, proxies, Consul, clocks and sidecars that would affect
// a failover. [Examine] converts [Facts] to findings.
//
// Examine is a pure function: no I/O, no clock. Each check is a row of [Catalogue] with its name,
// its meaning, its remedy, and its function. The facts also say what could not be read (Error,
// ReadErrors). This is a separate finding: an unknown setting counts neither as good nor as bad.
//
// # Advice
//
// [Advice] contains statements and the place where it is safe to run them. Only [hit.run] adds
// statements. Each has a [Remedy], and a test executes every remedy on real servers.
//
// # Automatic fixes
//
// A finding has a [Fix] only if [Fix.Refused] allows it: the table in api/diagnostics/fix.go
// lists all settings and values that --fix may set. None of them ends a session, makes a server
// writable or reduces its durability. A fix of the parallel appliers restarts the SQL thread.
package doctor
