// Package probe reads the state of database servers, and changes nothing.
//
// A [Prober] reads one server over one connection, which it keeps. It needs one round trip and ends
// before the deadline of its context. The view says whether the server refuses Remora, does not
// listen or does not answer. If the kept connection breaks, the prober reports it immediately.
//
// If a privilege is missing, a prober reads what it can, and the view names the privilege. It
// returns no state without the state of replication, because a replica would look like a primary.
package probe
