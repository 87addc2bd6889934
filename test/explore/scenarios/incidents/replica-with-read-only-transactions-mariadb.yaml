# Whatever prevents writes on the only replica: after a switchover or its refusal, and after a
# failover, applications can write. Remora's account may not change this setting on MariaDB.
environment: {version: mariadb, servers: 2}
steps:
  - sql db1 SET GLOBAL TRANSACTION READ ONLY
  - and switchover
  - expect-writes
  - kill db0
  - expect-status SET GLOBAL TRANSACTION READ WRITE
  - sql db1 SET GLOBAL TRANSACTION READ WRITE
  - expect-writes
