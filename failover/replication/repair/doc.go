// Package repair decides what Remora corrects without a recovery: stopped replication, semi-sync
// settings, writable replicas, and servers that have to rejoin.
package repair
