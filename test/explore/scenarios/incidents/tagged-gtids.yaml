# The tool did not know the tagged GTIDs of MySQL 8.3. The report has no steps. Here only one
# replica has the last tagged transaction: it must survive the failover, and is not errant.
# https://github.com/signal18/replication-manager/issues/534
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - sql db0 SET gtid_next='AUTOMATIC:migration'; INSERT INTO lab.writes (token) VALUES (1)
  - idle
  - stop-receiver db1
  - and sql db0 SET gtid_next='AUTOMATIC:batch_2'; INSERT INTO lab.writes (token) VALUES (2)
  - and kill db0
  - and repair db1
  - expect-writes
  - expect-no-loss
  - repair db0
  - expect-replica replicas
  - expect-same-rows replicas
