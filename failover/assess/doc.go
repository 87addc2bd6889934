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
//   - loss, guarantee, exposure: What has a primary lost, and what would a promotion lose?
//   - conditions: Where is a condition of the promises not met?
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
//
// # Readings and records
//
// A reading has the server's boot ID, which changes with every start. An error in an optional part,
// such as the scheduled events, is quoted by the status and leaves the server usable. What grows
// with an application is read apart from the probes; see docs/internals/queries.md.
//
// A record has the last known boot ID, whether the server may have acknowledged commits, what a
// recovery left undone, and taints about its data. [Of] also computes the next records. The leader
// commits them while the primary is readable and no recovery is open, so a failover starts from the
// records before the failure. The doctor uses the assessment too.
//
// # The one answer to each question
//
// When Remora is wrong, find the question here, and correct its answer. Some are in other packages:
//
//   - Has this server restarted? Server.RestartedSince
//   - Have its unsynced commits survived that restart? State.HasKeptCommitsOf
//   - Has it lost data that its GTIDs claim? Server.Integrity
//   - May its tables lack what its history has? Cluster.WhyDoubted
//   - Has it lost transactions that a replica still has? Link.Lost
//   - What must be reverted on a server? Cluster.ExtraOf
//   - Can a failover count on an old primary? Cluster.WhyCannotFollow
//   - Can this replica follow that source? Link.Follows
//   - Does it acknowledge commits? Server.Acknowledges
//   - Who may have acknowledged a commit? Cluster.QuorumFor
//   - May confirmed commits exist only on the primary? Cluster.WhyAlone
//   - May a primary work without a replica? Cluster.MayRunAlone
//   - Does one history contain another? History.Contains
//   - When will it have applied its relay log? Server.ApplyTime
//   - May it apply without syncing? Cluster.MayRelax
//   - Can it serve reads? Cluster.Serves
//   - What has a person set on it? Record.Held, failover/assess/updates_settings.go
//   - Do its scheduled events fit its role? Cluster.EventsLeft
//   - Can the cluster do without it? operation.refuseDrain
//   - Which server of the upstream is the source? Cluster.UpstreamSource
//   - Which role does a site with a new ledger have? Cluster.firstSite
//   - May this site open a server? SiteState.MayWrite
//   - Which replica is promoted, with or without force? promotion.Choose
//   - May a server become writable? guard.RefuseWritable
//   - What can a failover lose? Cluster.ExposureOf
//   - Are the conditions of the promises met? Cluster.Risks
//   - Which rules do not apply to a recovery? Intent.Waived
//   - Is it a member of a group, and so left alone? Server.RefuseGroupMember
//   - May a clone delete its data? Cluster.WhyLastCopy
//   - May Remora begin to manage a cluster? Sidecar.Manage, for a person and for `mode: manage`
//   - May a server receive passwords? Config.Lists, Config.Login
//   - May this step run? guard.Check
//   - Would a failover work? decision.Readiness
//   - Has a server an error that a failover would meet? Cluster.FaultsOf
//   - Could the replicas log in to this server? Cluster.WhyRefusesReplicas
//   - May a failed applier be started again? Server.IsRetryHarmless
//   - What should an operator do? explain.advise
//   - Can clients write? diagnosis.writesOnServer for the primary, then Writes.Through for the
//     proxies
//   - Does the primary confirm commits? Cluster.StoppedWrites
//   - Would a failover end that without a loss? decision.NextSymptoms
//   - When has the primary committed? model.SeenCommits
//   - How does an old primary encrypt its replication? Cluster.TLSFor
//   - Which part of an error may be shown? sqltext.ErrorMessage, sqltext.ApplierError,
//     hooks.Message
//   - What does an error prove? client.Classify
//   - Is a loss known or possible? Recovery.Loss
//   - How long were writes impossible? Recovery.Interruption
//
// The three gtid modes are in failover/assess/history.go. Clusters without GTID are handled by
// failover/assess/positions.go, failover/replication/plan/positions.go and
// failover/replication/repair/positions.go.
//
// # Who may have acknowledged
//
// A failover under semi_sync needs every server that may have the only copy of a confirmed commit.
// The records name these servers (failover/assess/semisync_quorum.go):
//
//   - Remora records a server before it lets it acknowledge, and as soon as a reading shows that it
//     does or may.
//   - When the server stops or disappears, the record gets an upper bound for what it has
//     acknowledged. A restart adds a bound for what its relay log may have lost.
//   - The record is cleared when wait_count servers that still acknowledge have everything within
//     these bounds.
//   - The record of the primary has the same bound for its strangers, and another one for ignored
//     and forgotten servers. The first can refuse a failover. The second only weakens its
//     guarantee.
//
// A failover may ignore at most wait_count − 1 recorded servers whose transactions it cannot know.
//
// # A lone primary
//
// With `semi_sync.blocked: degrade`, the order of these steps keeps the guarantee:
//
//  1. The ledger records a lower wait count (Record.Lowered). Only then does the leader set it, in
//     the session with its lock on the server.
//  2. While the record says 0, the ledger refuses a failover, unless an operator accepts the loss.
//     During a recovery, it refuses a new record for the old primary.
//  3. When a replica is close, a repair raises the wait. The step ProveWait takes the lock anew,
//     which ends each late lowering, and records the commits that may not have waited.
//  4. The record ends when enough recorded acknowledgers have these commits.
//
// # Proof and suspicion
//
// A GTID set is only a claim. A server whose data may contradict it has a taint in its record, gets
// no reads, and is promoted only by force (failover/assess/integrity_taints.go). A suspicion is a
// taint that a measurement can end. For example, after `RESET MASTER` on the primary, a replica is
// trusted again if a heartbeat reaches it before the primary has reused all lost GTIDs. Other
// taints, such as a truncated binary log, end with a clone or with
// `remora server rejoin --restored`.
//
// A doubt is weaker (failover/assess/doubts.go). It changes the rank, the reads and the
// statements, but not the guarantee or the acknowledgements. A change counts as a person's only
// while the record has a watch: the replica had a source in this run, and Remora has not changed it
// since.
//
// # Members of a cluster
//
// The servers in the ledger are the members, and decisions see no other server. Only
// Discovery.Admits, the seeds and `remora server add` put a server there. Any other replica is a
// stranger (Cluster.StrangersOf), which Remora knows only from the list of its source. An intent
// records the strangers of the old primary, so that a finding can report them afterwards.
//
// # Identity of servers
//
// Two addresses belong to one server if both report the same start, host and port. The ledger
// stores the identity of every server: server_uuid for MySQL; server_id and the transaction history
// for MariaDB. If another server answers at a known address, the member counts as unreachable, and
// Remora does not change the other server.
//
// A kept connection is replaced when its name no longer resolves to its peer, or when a later login
// at its address has reached another server (Session.IsCurrent in mysql/session).
//
// # Detection
//
// A primary is dead when a majority of all sidecars cannot reach it, no sidecar can, and no replica
// receives from it (Cluster.IsDead in failover/assess). A frozen primary is dead after two timeouts
// and detection.missed_heartbeats missing replication heartbeats.
package assess
