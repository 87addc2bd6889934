// Package assess turns the readings and the records of a cluster into answers. [Of] returns an
// immutable [Cluster], and all other decision packages use only that. They never see a reading.
//
// Each question has one answer. Before you add one, look where it would be:
//
//   - [Cluster]: Which servers exist, and who replicates from whom?
//   - [Server]: What does one server say about itself?
//   - [Link]: Can this replica follow that source?
//   - [History]: Does one set of transactions contain another?
//
// The other methods of [Cluster] are in the files that begin with these names:
//
//   - semisync: Who acknowledges commits, and who may have acknowledged earlier ones?
//   - fencing: Can an old primary still get or commit writes?
//   - loss, guarantee: Which transactions has a primary lost, and which would a promotion lose?
//   - integrity: Does a server have the rows that its GTIDs claim?
//   - doubts: Has a person's step, an error or a missing table put that in doubt?
//   - divergence: What does only one server have, and has Remora saved it?
//   - writability: Does the primary commit, and may a read-only one become writable again?
//   - probes: Who can reach a server, and why do the others fail?
//   - reads: How far behind is a replica, and can it serve reads?
//   - preflight: What have the tests of logins, accounts and steps found?
//   - sites: Which role does this site have, and can it follow its upstream?
//   - positions: Where can a replica without GTID continue?
//   - activity: What is Remora doing, what has it tried, and may it act by itself?
//   - outsiders: Which replicas and sources do not belong to the cluster?
//   - updates: What must the leader store after these readings?
//
// A [Verdict] is yes, no or unknown. A method that begins with Why returns a reason, or nil if
// there is none.
//
// The differences between MariaDB and MySQL end here: other packages ask for [Traits].
package assess
