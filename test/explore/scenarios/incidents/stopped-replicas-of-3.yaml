# Somebody stopped replication while transactions had been received and not applied, and the primary
# dies. Only an operator may let a replica apply them.
environment: {servers: 3}
steps:
  - stop-applier replicas
  - idle
  - stop-receiver replicas
  - and kill primary
  - expect-status Remora will not fail over
  - failover
  - expect-writes
  - expect-no-loss
