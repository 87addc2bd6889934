# The connection to one replica failed during a failover, which then never ended. When the replica
# answers again, the failover must complete without help.
# https://github.com/mariadb-operator/mariadb-operator/issues/1046
environment: {version: mariadb, semi_sync: true}
steps:
  - kill db0
  - and wait 1s
  - and freeze db2 for 25s
  - settle
  - expect-writes
  - expect-no-loss
  - expect-replica db2
  - expect-same-rows db1,db2
