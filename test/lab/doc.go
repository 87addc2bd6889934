// Package lab starts the real parts of a Remora installation on one host: replicating database
// servers, ProxySQL (or its stand-in) and sidecars. Each is a separate process on loopback. A load
// measures what their clients see. The demo, the tests and the benchmarks all use this package.
//
// Guarantees:
//   - Every process is a direct child and is reaped as soon as it ends. It dies with its parent,
//     even if the parent is killed with SIGKILL.
//   - Close stops all processes in reverse order of their start and removes the lab's directory.
//     It may be called repeatedly and concurrently. It runs automatically when the context given
//     to New ends.
//   - A port belongs to only one lab on the host, even while its server is down.
//   - Waits check a condition instead of sleeping, and take their deadline from the context. A
//     failed wait reports the expected condition and the last state.
//
// The package does not know Remora's configuration (the caller writes the YAML), and imports no
// other package of Remora.
//
// A Network provides hosts whose links can be cut or delayed. A Disk can be filled, stalled, or
// lose its power. Both need root. They are visible only to the lab's processes, and disappear when
// the last of these ends.
package lab
