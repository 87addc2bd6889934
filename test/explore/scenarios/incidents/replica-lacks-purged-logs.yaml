# openark/orchestrator#1050: the only replica has received nothing for a long time, nobody noticed,
# and the primary dies. Here lag.max is 2 s. The primary has purged what the replica needs.
environment: {servers: 2, policy: 'lag: {max: 2s}'}
steps:
  - stop-receiver db1
  - purge-logs db0
  - purge-logs db0
  - and repair db1
  - expect-finding db1 ReplicationBroken
  - wait 2s
  - kill primary
  - expect-status No other replica can supply the missing data
  - expect-no-recovery
  - repair db0
  - expect-writes
  - expect-primary db0
  - expect-no-loss
