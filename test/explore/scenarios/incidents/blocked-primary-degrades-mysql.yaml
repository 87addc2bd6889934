# The replicas stop receiving, so commits wait. The policy releases them, and requires
# acknowledgements again when the replicas return.
environment: {version: mysql, semi_sync: true, policy: 'semi_sync: {blocked: degrade, degrade_after: 5s}'}
steps:
  - expect-sql db0 SELECT @@rpl_semi_sync_source_enabled
  - and stop-receiver replicas
  - expect-finding db0 PrimarySemiSyncBlocked
  - expect-sql db0 SELECT NOT @@rpl_semi_sync_source_enabled
  - expect-writes
  - expect-finding db0 PrimaryAlone
  - and repair replicas
  - expect-sql db0 SELECT @@rpl_semi_sync_source_enabled
  - expect-replica replicas
  - expect-no-loss
