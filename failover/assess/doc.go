// Package assess turns the readings and the records of a cluster into verdicts. [Of] returns an
// immutable [Cluster], and all other decision packages use only that. They never see a reading.
//
// Each question has one answer:
//
//   - Has it restarted? [Server.RestartedSince], and [Server.Restarted] for the recorded run
//   - Has it lost data that its history claims? [Server.Trust]
//   - Has it lost transactions that a replica still has? [Pair.Lost]
//   - Can it follow a source? [Pair.Follows]
//   - Does it acknowledge? [Server.Acknowledges], and [Cluster.QuorumFor] for the past
//   - Can it commit? [Server.CanCommit]
//   - Can it serve reads? [Cluster.Serves]
//   - Does one history contain another? [History.Contains]
//
// The differences between MariaDB and MySQL end here: other packages ask for [Traits]. history.go
// has the three gtid modes of the policy, and positions.go what is known without GTID.
package assess
