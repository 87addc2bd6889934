// Package session logs in to a database server and reads its state in one round trip. The probes
// and the steps both use it.
//
// [Config] contains the accounts and the TLS settings. A [Session] does not repeat a request while
// the server still runs abandoned copies of it, and it limits the size of each state.
package session
