package importer

import (
	"path"
	"strings"
)

// others describes the keys that are never converted. The names are shell patterns.
var others = []struct {
	keys string
	kind Kind
	note string
}{
	{"BackendDB SQLite3DataFile MySQLOrchestrator* SkipOrchestratorDatabaseUpdate PanicIfDifferentDatabaseDeploy " +
		"*InstanceWrite* InstanceFlush* RaftDataDir", Unnecessary, "Remora needs no backend database; it stores its " +
		"state in data_dir"},
	{"ListenAddress HTTPAdvertise DefaultRaftPort", Unnecessary, "Remora uses ports 3030 and 3031, so it can run " +
		"alongside orchestrator"},
	{"Debug EnableSyslog Audit* EnableDiscoveryFiltersLogs *OrcIdentity", Unnecessary,
		"Remora logs to stderr; see log.level and `remora events --audit`"},
	{"InstancePollSeconds ReasonableInstanceCheckSeconds MySQL*Seconds *MaxAllowedPacket Discovery[MQC]* " +
		"DeadInstance* InstanceBulk* TLSCacheTTLFactor MaxConcurrentReplicaOperations ReduceReplicationAnalysisCount",
		Unnecessary, "by default, Remora detects failures faster than orchestrator; to tune detection, " +
			"see `policy.detection` and " +
			"`sharding`"},
	{"*HostnameResolve* SkipBinlogServerUnresolveCheck", Unnecessary,
		"Remora identifies a server by its server ID or UUID, not by its host name. The host names that Remora shows " +
			"come from the replication settings and from `seeds`"},
	{"DiscoverByShowSlaveHosts SkipMaxScaleCheck UseSuperReadOnly VerifyReplicationFilters MySQLTopologyUseMixedTLS " +
		"ExpectFailureAnalysisConcensus *IfSQLThreadNotUpToDate Postpone* DetachLost* MasterFailover* CoMaster* " +
		"FailureDetectionPeriodBlockMinutes ReasonableMaintenanceReplicationLagSeconds RecoverNonWriteableMaster " +
		"ConsulKVStoreProvider ConsulMaxKVsPerTransaction ProxySQLPreFailoverAction ApplyMySQLPromotionAfterMasterFailover",
		Unnecessary, "Remora handles this automatically, based on the state of the servers"},
	{"#*", Unnecessary, "it is a comment"},
	{"StatusSimpleHealth RecoveryPollSeconds", Unnecessary, "orchestrator ignores it too"},
	{"CandidateInstanceExpireMinutes", Unnecessary, "promotion rules expire after one hour, or after the time set " +
		"with `remora server promotion --for`"},
	{"SupportFuzzyPoolHostnames InstancePoolExpiryMinutes", Unnecessary, "pools are stored as tags, which do not " +
		"expire"},
	{"Agent* UnseenAgentForgetHours *Seed[FAW]*", Unnecessary, "this only concerns orchestrator-agent"},
	{"Graphite[CP]* BinlogEventsChunkSize AccessToken* PseudoGTIDMonotonicHint PseudoGTIDPatternIsFixedSubstring " +
		"ConsulScheme KVClusterMasterPrefix DefaultInstancePort ProcessesShellCommand MySQLTopologySSL* Raft* " +
		"AuthUserHeader PowerAuthUsers HTTPAuth* ProxySQL*", Unnecessary, "this setting has no effect on " +
		"the converted configuration"},

	{"ServeAgentsHttp", Unsupported, "to clone servers, set policy.clone"},
	{"GraphiteAddr", Unsupported, "Remora serves metrics for Prometheus"},
	{"*PseudoGTID* SkipBinlogEventsContaining", Unsupported, "moving replicas requires GTIDs"},
	{"UnseenInstanceForgetHours", Unsupported, "a dead server stays listed until you run `remora server forget`"},
	{"SnapshotTopologiesIntervalHours", Unsupported, "run `remora sql --output FILE.db` on a schedule"},
	{"DetectClusterAliasQuery ClusterNameToAlias", Unsupported, "name each cluster with --seed NAME=HOST:PORT"},
	{"DataCenterPattern RegionPattern", Unsupported, "use policy.queries, or add one rule to policy.servers for each " +
		"data center or region"},
	{"*PhysicalEnvironment* DetectClusterDomainQuery", Unsupported, "use tags"},
	{"*SemiSync*", Unsupported, "set policy.durability and policy.wait_count"},
	{"RecoveryIgnoreHostnameFilters", Unsupported, "set `failover: manual` for the cluster, or start a downtime"},
	{"ProblemIgnoreHostnameFilters OSCIgnoreHostnameFilters DiscoveryIgnoreReplicationUsernameFilters", Unsupported,
		"start a downtime for the server, or set `ignore: true` for it in policy.servers"},
	{"ReplicationCredentialsQuery", Unsupported, "set mysql.replication_user and mysql.replication_password"},
	{"UseSSL UseMutualTLS SSL* StatusOUVerify", Unsupported, "the API uses HTTPS if `secret` or `tls` is set"},
	{"OAuth* PowerAuthGroups", Unsupported, "use API tokens, or a reverse proxy with api.proxy_login"},
	{"ConsulCrossDataCenterDistribution", Unsupported, "add one entry to `consul` for each data center"},
	{"StatusEndpoint", Unsupported, "the status endpoint requires authentication; use /api/health for load balancer " +
		"health checks"},
	{"PostTakeMasterProcesses", Unsupported, "use a webhook for the replica_changed event"},
	{"ListenSocket URLPrefix WebMessage RemoveTextFromHostnameDisplay LowerReplicaVersionAllowed " +
		"FailRecoveryOnFailedPostFailoverProcesses", Unsupported, "Remora has no such setting"},
}

func describeOther(e entry) Setting {
	if e.isUnused() {
		return Setting{Kind: Unnecessary, Note: "the setting is empty or disabled"}
	}
	for _, o := range others {
		for pattern := range strings.FieldsSeq(strings.ToLower(o.keys)) {
			if matches, _ := path.Match(pattern, strings.ToLower(e.key)); matches {
				return Setting{Kind: o.kind, Note: o.note}
			}
		}
	}
	return Setting{Kind: Unsupported, Note: "the key is unknown"}
}
