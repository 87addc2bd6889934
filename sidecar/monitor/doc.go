// Package monitor probes servers and keeps the newest view of each.
//
// In a large fleet the sidecars share the servers ([Share]). A hash of the node name and the
// address determines which nodes probe a server. So, when a node fails, only its servers move
// to other nodes. The first node of a server reads its complete state. The others only send a
// ping, which is much cheaper. When the leader requests a server, every sidecar probes it for a
// while.
//
// Probes of thousands of servers start at common ticks (schedule.go). Late ticks show that this
// process gets too little CPU time. The monitor then extends the timeouts. Otherwise it would
// report healthy servers as dead because of its own delay.
package monitor
