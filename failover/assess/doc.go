// Package assess turns the readings and the records of a cluster into answers. [Of] returns an
// immutable [Cluster], and all other decision packages use only that. They never see a reading.
//
// Each question has one answer. Before you add one, look where it would be:
//
//   - [Cluster]: Which servers exist, and who replicates from whom?
//   - [Server]: What does one server say about itself?
//   - [Link]: Can this replica follow that source?
//   - [History]: Does one set of transactions contain another?
//   - [SemiSync]: Who acknowledges commits, and who may have acknowledged earlier ones?
//   - [Fencing]: Can an old primary still get or commit writes?
//   - [Loss]: Which transactions has a primary lost, and which would a promotion lose?
//   - [Integrity]: Does a server have the rows that its GTIDs claim?
//   - [Divergence]: What does only one server have, and has Remora saved it?
//   - [Writability]: Does the primary commit, and may a read-only one become writable again?
//   - [Probes]: Who can reach a server, and why do the others fail?
//   - [Reads]: How far behind is a replica, and can it serve reads?
//   - [Preflight]: What have the tests of logins, accounts and steps found?
//   - [Sites]: Which role does this site have, and can it follow its upstream?
//   - [Positions]: Where can a replica without GTID continue?
//   - [Activity]: What is Remora doing, what has it tried, and may it act by itself?
//   - [Outsiders]: Which replicas and sources do not belong to the cluster?
//   - [Updates]: What must the leader store after these readings?
//
// For example, `go doc ./failover/assess Fencing` lists what c.Fencing() answers. A [Verdict] is
// yes, no or unknown. A method that begins with Why returns a reason, or nil if there is none.
//
// The differences between MariaDB and MySQL end here: other packages ask for [Traits].
package assess
