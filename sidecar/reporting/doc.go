// Package reporting sends what the sidecars observe to the leader. The [Sender] of each sidecar
// reports its views and its proxy. The [Receiver] of the leader answers with a lease. [Evidence]
// contains everything that the sidecars reported in a term.
//
// Views contain ages instead of times, because the clocks of two hosts can differ. In a large
// fleet, a report contains a full view only after a change that affects decisions, and every 10
// to 20 seconds (delta.go). It only confirms the other views. Before the leader acts, the sidecars
// read all servers with confirmed views again. So no decision uses an old GTID set.
package reporting
