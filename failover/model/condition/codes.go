// Package condition has the codes of the conditions on which the promises of
// docs/internals/guarantees.md depend. Their table is assess.Conditions.
package condition

// The codes in the policy, the doctor and the documentation.
const (
	Durability        = "durability"
	FlushMethod       = "flush_method"
	ReadOnlyAtBoot    = "read_only_at_boot"
	PrivilegedAccount = "privileged_account"
	TableEngine       = "table_engine"
	BinaryLog         = "binary_log"
	BinlogFormat      = "binlog_format"
	BinlogFilters     = "binlog_filters"
	BinlogEngine      = "binlog_engine"
	RelayLog          = "relay_log"
	SkippedErrors     = "skipped_errors"
	ChannelFailover   = "channel_failover"
	SemiSyncAtStart   = "semi_sync_at_start"
	Doubted           = "doubted"
	EqualSettings     = "equal_settings"
	EqualDefinitions  = "equal_definitions"
	Acknowledger      = "foreign_acknowledger"
	ProxyRetries      = "proxy_query_retries"
	ProxyKills        = "proxy_kills"
	ProxyTimeLimit    = "proxy_time_limit"
	ProxyRetryRule    = "proxy_retry_rule"
	OtherHostgroup    = "proxy_other_hostgroup"
	ProxyConflict     = "proxy_conflict"
)
