package orchestrator

import (
	"strings"

	"github.com/remora-ha/remora/failover/model"
)

// commands are the routes by their first segment.
var commands = table(map[string]command{
	"leader-check routed-leader-check": {public, (*call).leaderCheck},
	"lb-check _ping":                   {public, func(*call) (any, error) { return "OK", nil }},
	"health raft-health":               {public, (*call).health},

	"status raft-state raft-leader raft-peers raft-status": {reads, (*call).raft},
	"raft-yield raft-yield-hint":                           {changes, (*call).transferLeadership},

	"clusters clusters-info": {reads, (*call).clusters},
	"cluster-info":           {reads, (*call).clusterInfo},
	"all-instances":          {reads, listAll(func(*call, *Instance) bool { return true })},
	"masters":                {reads, listAll(isWritablePrimary)},
	"search":                 {reads, listAll((*call).matchesSearch)},
	"downtimed":              {reads, list(func(_ *call, i *Instance) bool { return i.IsDowntimed })},
	"problems":               {reads, list(hasProblems)},
	"cluster":                {reads, (*call).clusterInstances},
	"cluster-osc-replicas":   {reads, (*call).controlReplicas},
	"master":                 {reads, (*call).primary},
	"instance refresh":       {reads, (*call).instance},
	"instance-replicas":      {reads, (*call).replicas},
	"topology topology-tabulated topology-tags":  {reads, (*call).topology},
	"replication-analysis":                       {reads, (*call).analysis},
	"can-replicate-from can-replicate-from-gtid": {reads, (*call).canReplicate},

	"discover async-discover":     {changes, (*call).discover},
	"forget":                      {changes, (*call).forget},
	"forget-cluster":              {changes, (*call).forgetCluster},
	"submit-masters-to-kv-stores": {changes, (*call).submitKV},
	"set-writeable set-read-only": {changes, (*call).confirmAccess},

	"relocate relocate-below move-below move-gtid move-below-gtid move-equivalent repoint match match-below": {changes,
		moveOne(relocate)},
	"move-up match-up": {changes, moveOne(moveUp)},
	"take-master":      {changes, moveOne(takeSource)},
	"take-siblings":    {changes, moveOne(takeSiblings)},
	"relocate-replicas move-replicas-gtid repoint-replicas match-replicas move-up-replicas match-up-replicas": {changes,
		(*call).moveReplicas},
	"start-replica":                                 {changes, moveOne(act(model.MoveStart))},
	"stop-replica stop-replica-nice":                {changes, moveOne(act(model.MoveStop))},
	"restart-replica":                               {changes, moveOne(act(model.MoveStop, model.MoveStart))},
	"detach-replica detach-replica-master-host":     {changes, moveOne(act(model.MoveDetach))},
	"reattach-replica reattach-replica-master-host": {changes, moveOne(act(model.MoveAttach))},

	"tags tag-value":                   {reads, (*call).tags},
	"tagged":                           {reads, (*call).tagged},
	"tag":                              {changes, (*call).tag},
	"untag untag-all":                  {changes, (*call).untag},
	"submit-pool-instances":            {changes, (*call).submitPool},
	"heuristic-cluster-pool-instances": {reads, (*call).pool},
	"register-candidate":               {changes, (*call).registerCandidate},
	"begin-downtime begin-maintenance": {changes, (*call).beginDowntime},
	"end-downtime end-maintenance":     {changes, (*call).endDowntime},
	"maintenance in-maintenance":       {reads, (*call).maintenance},

	"graceful-master-takeover graceful-master-takeover-auto force-master-failover force-master-takeover": {changes,
		(*call).takeover},
	"recover recover-lite":                               {changes, (*call).recover},
	"audit-recovery active-cluster-recovery":             {reads, (*call).recoveries},
	"ack-recovery ack-all-recoveries":                    {changes, (*call).acknowledge},
	"check-global-recoveries":                            {reads, (*call).checkRecoveries},
	"disable-global-recoveries enable-global-recoveries": {changes, (*call).switchRecoveries},
})

// refusals has for each route that Remora refuses the reason, and what to do instead.
var refusals = table(map[string]string{
	"snapshot-topologies": "Remora does not store topology snapshots. Run `remora cluster snapshot CLUSTER` or `remora sql " +
		"--output FILE.db`",
	"make-co-master": "a cluster can have only one writable server. To change the primary, use " +
		"graceful-master-takeover",
	"register-hostname-unresolve deregister-hostname-unresolve": "Remora identifies a server by its ID, regardless " +
		"of its host name. To choose the host name that Remora uses, set report_host on the server",
	"reset-replica": "the replica would silently leave the cluster. Use detach-replica, which can be undone",
	"skip-query": "the replica's GTID set would include a transaction that the replica never applied. Fix the cause " +
		"of the error, or run `remora server rejoin CLUSTER HOST:PORT --clone`",
	"locate-gtid-errant": "Remora saves errant transactions as SQL instead. Run `remora rescued list`",
	"gtid-errant-reset-master": "the errant row changes would remain on the server. To revert them, run `remora " +
		"server rejoin CLUSTER HOST:PORT --discard`",
	"gtid-errant-inject-empty": "the policy controls how errant transactions are handled. To inject empty " +
		"transactions, set `errant: inject` in the policy",
	"enable-semi-sync-master disable-semi-sync-master enable-semi-sync-replica disable-semi-sync-replica": "the " +
		"policy controls semi-sync replication. Change the durability setting in the policy, and run `remora config " +
		"apply`",
	"restart-replica-statements": "Remora does not generate the statements that restart replication. Call " +
		"stop-replica, run your statement, then call start-replica",
	"delay-replication": "Remora does not change the replication delay. Call stop-replica, set MASTER_DELAY or " +
		"SOURCE_DELAY, then call start-replica",
	"flush-binary-logs purge-binary-logs": "Remora does not manage binary logs. Run the statement on the server",
	"last-pseudo-gtid": "Remora uses GTIDs instead of Pseudo-GTID. To see the GTID set, call " +
		"instance/HOST/PORT",
	"enable-gtid disable-gtid": "Remora does not turn GTID auto-positioning on or off. Set SOURCE_AUTO_POSITION " +
		"or MASTER_USE_GTID on the replica",
	"regroup-replicas regroup-replicas-gtid regroup-replicas-pgtid regroup-replicas-bls": "Remora regroups replicas " +
		"only during a recovery. Use take-siblings instead",
	"set-cluster-alias": "Remora cannot rename a cluster. Remove it with `remora cluster remove`, then " +
		"add it again with `remora cluster add`",
	"kill-query": "Remora does not kill queries on request. Run `KILL QUERY` on the server",
	"raft-add-peer raft-remove-peer": "to add a node, set `join` in its configuration file. To remove a node, run " +
		"`remora node remove`",
	"audit-recovery-steps audit-failure-detection blocked-recoveries": "Remora stores its history in a different " +
		"format. Run `remora recovery list`, `remora events` or `remora status`",
})

// table returns a map with one entry for each of the names in a key.
func table[T any](grouped map[string]T) map[string]T {
	byName := map[string]T{}
	for names, x := range grouped {
		for name := range strings.FieldsSeq(names) {
			byName[name] = x
		}
	}
	return byName
}
