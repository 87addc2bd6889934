# The replicas have stopped, so commits wait. The repair of the replicas waited for a healthy
# primary for ever. If the policy allows it, the replicas must be started, without a failover. In
# the report a full disk had stopped them.
# https://github.com/vitessio/vitess/issues/19921
environment: {version: mysql-8.4, semi_sync: true, policy: 'repair: {stopped: start, grace: 5s}'}
steps:
  - sql replicas STOP REPLICA
  - expect-replica db1,db2
  - expect-writes
  - expect-no-recovery
  - expect-no-loss
