// Package scale measures the cost of large fleets: thousands of simulated servers
// (test/endpoints) in this process, and real sidecars as separate processes, which
// discover, monitor and repair them.
//
// MeasureIdle measures the cost of an idle fleet, and how long the detection of a death takes.
// KillPrimaries kills the primaries of many clusters at once, and asks every proxy when each
// cluster is routed again. The CPU time and memory of the sidecars come from /proc, and the
// endpoints count the traffic.
//
// The endpoints and this process share the machine with the sidecars. Their CPU time is reported
// separately.
package scale
