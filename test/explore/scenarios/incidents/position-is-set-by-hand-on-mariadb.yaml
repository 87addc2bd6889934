# A person moves the position of one replica forward, and resets the channel of the other one.
environment: {version: mariadb, policy: 'heartbeat: {interval: 0s}'}
steps:
  - idle
  - expect-readiness ready_with_loss
  - wait 2s
  - >-
    sql db1 STOP SLAVE;
    SET GLOBAL gtid_slave_pos=CONCAT(SUBSTRING_INDEX(@@gtid_slave_pos,'-',2),'-',SUBSTRING_INDEX(@@gtid_slave_pos,'-',-1)+1)
  - sql db2 STOP SLAVE; RESET SLAVE
  - expect-output status -v | changed the replication position of {db1} | changed the replication position of {db2}
  - expect-sql db2 SELECT COUNT(*) = 0 FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Slave%'
  - sql db0 CREATE DATABASE IF NOT EXISTS lab
  - sql db1 START SLAVE
  - sql db2 START SLAVE
  - expect-command server confirm-data main {db1}
  - expect-command server confirm-data main {db2}
