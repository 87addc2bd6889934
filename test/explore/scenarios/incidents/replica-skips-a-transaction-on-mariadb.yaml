# A person skips a transaction after a data error. The failover takes the other replica, although
# the doubted one is preferred and has received more.
environment: {version: mariadb, semi_sync: true}
steps:
  - sql db0 CREATE TABLE lab.drift (id INT PRIMARY KEY); INSERT INTO lab.drift VALUES (1)
  - expect-sql db1 SELECT COUNT(*) FROM lab.drift
  - sql db1 SET sql_log_bin=0; DELETE FROM lab.drift
  - sql db0 DELETE FROM lab.drift
  - expect-finding db1 ReplicationBroken
  - sql db1 STOP SLAVE; SET GLOBAL sql_slave_skip_counter=1; START SLAVE
  - expect-finding db1 DataInDoubt
  - expect-command server promotion main {db1} prefer
  - sql db2 STOP SLAVE IO_THREAD
  - wait 1s
  - kill db0
  - expect-primary db2
  - expect-no-loss
  - expect-output recovery show main-1 | no acknowledged transactions
  - expect-command server confirm-data main {db1}
