# Commits wait for the only replica, and a person has removed its source.
environment: {servers: 2, semi_sync: true}
steps:
  - remove-source replica1
  - expect-status has removed the replication source
  - expect-advice attach_replica
  - expect-writes
