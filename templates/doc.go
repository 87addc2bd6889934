// Package templates renders files from Consul's KV store with consul-template, and reloads the
// programs that read them, above all HAProxy.
//
// A Runner manages one file:
//   - It checks a new file before it replaces the old one atomically. After any failure the old
//     file stays, the Runner tries again, and Status contains the error and the output of the
//     command.
//   - Commands have limits for their time and output. When the time limit expires, the whole
//     process group is killed. A failed or interrupted reload is repeated, also after a restart.
//   - If an agent of Consul fails or hangs, the Runner asks the next one. If all do, or Consul has
//     lost its data, the file stays unchanged, and Status reports it.
//   - Switch tells the Runner which route is committed. It does not use a file from Consul with an
//     older route, or with an epoch that Switch has not confirmed. Until the first Switch, a file
//     never replaces one with a newer epoch.
//   - The token does not appear in logs, errors or the environment of commands. The Runner does not
//     use tokens from its environment.
//
// The package does not know Remora's ledger. Its caller passes the committed routes to Switch.
package templates
