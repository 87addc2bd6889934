# During a pause, an administrator commits a row on the fenced old primary, which then crashes. The
# row is the last one before a crash, but it was confirmed, so Remora must not revert it.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - isolate db0
  - and run db0 INSERT INTO lab.other VALUES (776)
  - expect-writes
  - pause for 10s
  - and repair db0
  - and expect-sql db0 SELECT @@super_read_only
  - >-
    sql db0 SET GLOBAL rpl_semi_sync_source_enabled=0;SET GLOBAL super_read_only=0;
    INSERT INTO lab.other VALUES (777);SET GLOBAL super_read_only=1
  - expect-output status -v | 2 transactions that primary
  - kill db0
  - settle
  - repair db0
  - expect-output rescued list | {db0} | !No client saw
  - wait 5s
  - expect-finding db0 OldPrimaryDiverged
  - expect-sql db0 SELECT COUNT(*) FROM lab.other WHERE id=777
