# A person injects an empty transaction on a stopped replica. The failover must take that replica,
# so its record names the doubt, which survives the promotion.
environment: {version: mysql-8.4, servers: 2, policy: 'heartbeat: {interval: 0s}'}
steps:
  - idle
  - expect-readiness ready_with_loss
  - wait 2s
  - sql db1 STOP REPLICA SQL_THREAD
  - sql db0 CREATE DATABASE IF NOT EXISTS lab
  - wait 2s
  - >-
    sql db1 SET GLOBAL super_read_only=OFF;
    SET gtid_next=CONCAT(SUBSTRING_INDEX(@@global.gtid_executed,':',1),':',SUBSTRING_INDEX(@@global.gtid_executed,'-',-1)+1);
    BEGIN; COMMIT; SET gtid_next='AUTOMATIC'; SET GLOBAL super_read_only=ON
  - expect-output status -v | changed the replication position of {db1}
  - sql db1 START REPLICA
  - wait 2s
  - kill db0
  - expect-primary db1
  - expect-output recovery show main-1 | changed the replication position of {db1}
  - expect-finding db1 DataInDoubt
  - expect-command server confirm-data main {db1}
