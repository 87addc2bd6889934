// Package endpoints simulates thousands of database servers in one process, as far as a sidecar
// sees them. Each has its own loopback address, speaks the MySQL protocol, and answers Remora's
// statements like a MySQL 8.4.
//
// Behind them is a model of replication clusters: who is writable, who replicates from whom, and
// which GTIDs each server has. A write changes the GTIDs of the primary and, at the same time, of
// all its replicas. Kill ends the connections of an instance and resets new ones; its replicas then
// report that they are connecting. Failovers and switchovers change the model.
//
// The simulation uses little CPU time, so that thousands of readings a second do not disturb
// measurements. An unknown statement is an error, which Unknown returns. Lag, semi-sync, file
// positions, TLS and the content of transactions are not simulated.
package endpoints
