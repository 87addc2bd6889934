# The new primary has purged transactions that the delayed replica has only in its relay log.
environment: {version: mysql-8.4}
steps:
  - sql db2 STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=12; START REPLICA
  - wait 4s
  - purge-logs db1
  - switchover-to db1
  - expect-replica db2
