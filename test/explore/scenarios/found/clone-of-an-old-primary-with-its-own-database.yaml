# An old primary has a database that was never logged, and one unacknowledged DDL statement. The
# policy must not replace its data.
environment: {version: mysql-8.4, semi_sync: true, policy: "rejoin: clone"}
steps:
  - sql db0 SET sql_log_bin=0;CREATE DATABASE archive;CREATE TABLE archive.t (id INT PRIMARY KEY)
  - wait 6s
  - isolate db0
  - and run db0 CREATE TABLE lab.ddl (id INT PRIMARY KEY)
  - kill db0
  - expect-writes
  - repair db0
  - expect-output rescued list | {db0}
  - wait 10s
  - expect-finding db0 OldPrimaryDiverged
  - expect-sql db0 SELECT COUNT(*) = 0 FROM archive.t
