# With SOURCE_RETRY_COUNT=3, a replica gives up during an interruption and never connects again.
# Nobody has stopped it on purpose, so it must be started when the network is back.
# https://github.com/percona/percona-server-mysql-operator/issues/1181
environment: {version: mysql-8.4}
steps:
  - sql db2 STOP REPLICA IO_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_RETRY_COUNT=3, SOURCE_CONNECT_RETRY=1;
    START REPLICA IO_THREAD
  - reject db2 for 30s
  - settle
  - expect-replica db2
  - expect-same-rows db2
  - expect-no-recovery
