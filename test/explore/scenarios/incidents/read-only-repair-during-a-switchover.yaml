# The repair of a read-only primary raced with a switchover, which failed with the old primary
# writable again. Each switchover must succeed with one writer. A short lock on the candidate makes
# the race more likely.
# https://github.com/openark/orchestrator/issues/1457
environment: {version: mariadb, nodes: 3, policy: 'repair: {read_only_primary: always}'}
steps:
  - expect-switchover db1
  - lock-table db2 for 2s
  - and expect-switchover db2
  - lock-table db0 for 2s
  - and expect-switchover db0
  - expect-writes
  - expect-replica db1,db2
  - expect-no-loss
  - expect-same-rows replicas
