// Package world simulates everything around the sidecars: database servers, ProxySQLs, the network,
// disks, clients and their faults. The sidecars are real, with the real Raft, ledger and decisions.
// They run in a testing/synctest bubble, where a simulated minute takes about 50 ms.
//
// A [Schedule] is a list of [Fault]s that is generated from a seed. [Schedule.Run] injects the
// faults while clients write, and checks the invariants of docs/internals/architecture.md after
// every event.
// When all faults have ended, the cluster must converge, and every acknowledged write must be in
// the history of the new primary.
//
// # What is modelled
//
// A server is a MariaDB in GTID strict mode or a MySQL, with a binary log, a relay log, two
// replication threads, semi-sync and read_only. It can crash, freeze, and lose unsynced data or its
// disk. It restarts read-only. mysql.go has what differs on MySQL. A proxy has the rows of one
// writer hostgroup, an epoch that guards them, and client sessions. It can hang, and it restarts
// from its disk. Blocked packets wait, because TCP would send them again. A sidecar can be killed
// or frozen, and its disk can hang.
//
// # Reproducibility
//
// A seed reproduces the whole run. The tests run each schedule in a separate process, with a
// patched Go runtime that takes all random choices from the seed: see runtimeEdits.
//
// # What is not modelled
//
// SQL, privileges, Consul, HAProxy and hooks are tested with real processes instead. The
// goroutines of a sidecar cannot be stopped, so a freeze only blocks its network, adapters and
// disk.
package world
