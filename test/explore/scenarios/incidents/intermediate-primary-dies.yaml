# MySQL 8.0.33 changed the texts of its replication errors, so the tool did not notice a dead
# intermediate primary. Its replica must be moved to the primary, which stays the same.
# https://github.com/percona/orchestrator/pull/41
environment: {version: mysql-8.0, servers: 4, chain: true}
steps:
  - kill db1
  - expect-replica db3
  - expect-same-rows db3
  - expect-primary db0
  - expect-writes
  - repair db1
  - expect-replica db1
