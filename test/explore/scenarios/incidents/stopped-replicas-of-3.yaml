# Somebody stopped replication while transactions had been received and not applied, and the primary
# dies.
environment: {servers: 3}
steps:
  - stop-applier replicas
  - idle
  - stop-receiver replicas
  - and kill primary
  - expect-writes
  - expect-no-loss
