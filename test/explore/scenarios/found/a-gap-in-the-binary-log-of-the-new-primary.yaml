# db1 ran without a binary log. Without gtid_strict_mode, db2 would skip the transactions of that
# time and report no error.
environment: {version: mariadb, servers: 3, nodes: 1, policy: 'anti_flap: 0s'}
steps:
  - restart-with db1 --skip-log-bin
  - sql db2 SET GLOBAL gtid_strict_mode=0
  - stop-receiver db2
  - restart-with db1 --log-bin=binlog
  - kill primary
  - expect-writes
  - expect-primary db1
  - repair db2
  - wait 8s
  - expect-finding db2 SourceHasPurged
  - follow-advice
  - expect-replica db2
  - expect-same-rows db2
