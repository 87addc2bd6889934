# vitessio/vitess#19261: one replica positions by file and offset, the others by GTID, and the
# primary dies.
environment: {semi_sync: true}
steps:
  - >-
    sql db2 STOP REPLICA; CHANGE /*M! MASTER TO MASTER_USE_GTID=no */ /*!80000 REPLICATION SOURCE TO
    SOURCE_AUTO_POSITION=0 */; START REPLICA
  - expect-finding db2 NoFailoverSupportStructureWarning
  - kill db0
  - expect-writes
  - expect-no-loss
  - expect-same-rows db1,db2
