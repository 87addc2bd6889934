# All appliers stop with error 1032 while the receivers go on acknowledging. A repair deleted the
# relay logs, and the failover lost those rows. Here the primary dies. The relay logs must survive,
# so that the failover loses nothing after an administrator has restored the missing row.
# https://github.com/vitessio/vitess/issues/21092
environment: {version: mysql-8.0, semi_sync: true}
steps:
  - sql db0 CREATE TABLE lab.drift (id INT PRIMARY KEY, n INT); INSERT INTO lab.drift VALUES (1, 0)
  - expect-same-rows replicas
  - sql replicas SET sql_log_bin=0; SET GLOBAL super_read_only=0; DELETE FROM lab.drift; SET GLOBAL super_read_only=1
  - sql db0 UPDATE lab.drift SET n=1
  - wait 5s
  - kill db0
  - wait 10s
  - sql db1,db2 SET sql_log_bin=0; SET GLOBAL super_read_only=0; INSERT INTO lab.drift VALUES (1, 0); SET
    GLOBAL super_read_only=1; START REPLICA SQL_THREAD
  - wait 10s
  - expect-writes
  - expect-no-loss
