// Package monitor probes instances and keeps the newest view of each.
//
// In a large fleet the sidecars share the instances ([Share]). A hash of the node name and the
// address determines which nodes probe an instance. So, when a node fails, only its instances move
// to other nodes. The first node of an instance reads its complete state. The others only send a
// ping, which is much cheaper. When the leader requests an instance, every sidecar probes it for a
// while.
//
// Probes of thousands of instances start at common ticks (schedule.go). Late ticks show that this
// process gets too little CPU time. The monitor then extends the timeouts. Otherwise it would
// report healthy servers as dead because of its own delay.
package monitor
