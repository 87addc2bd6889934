# Both appliers fail at a duplicate key. A person deletes the rows without starting anything, and
# the primary dies. Remora tries the appliers again, and fails over.
environment: {semi_sync: true}
steps:
  - sql db0 CREATE TABLE lab.drift (id INT PRIMARY KEY)
  - expect-sql db1 SELECT COUNT(*) + 1 FROM lab.drift
  - expect-sql db2 SELECT COUNT(*) + 1 FROM lab.drift
  - sql db1 SET sql_log_bin=0; SET GLOBAL read_only=0; INSERT INTO lab.drift VALUES (1)
  - sql db2 SET sql_log_bin=0; SET GLOBAL read_only=0; INSERT INTO lab.drift VALUES (1)
  - sql db0 INSERT INTO lab.drift VALUES (1)
  - expect-readiness not_ready
  - expect-finding db1 ReplicationBroken
  - expect-finding db2 ReplicationBroken
  - sql db1 SET sql_log_bin=0; SET GLOBAL read_only=0; DELETE FROM lab.drift
  - sql db2 SET sql_log_bin=0; SET GLOBAL read_only=0; DELETE FROM lab.drift
  - kill db0
  - expect-writes
  - expect-no-loss
