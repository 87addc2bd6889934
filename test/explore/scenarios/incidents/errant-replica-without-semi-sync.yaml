# A replica has an errant transaction and a wrong semi-sync setting. The repair of the setting
# failed for ever and hid the transaction. That must be reported, and the advice must restore the
# replica, so that it acknowledges commits again.
# https://github.com/vitessio/vitess/issues/20882
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - write-directly db1
  - and sql db1 SET GLOBAL rpl_semi_sync_replica_enabled=0; STOP REPLICA IO_THREAD; START REPLICA IO_THREAD
  - expect-finding db1 ErrantGTIDStructureWarning
  - follow-advice
  - expect-replica db1
  - expect-same-rows db1
  - kill db2
  - expect-writes
  - expect-no-recovery
