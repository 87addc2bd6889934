# Whatever prevents writes on the only replica: after a switchover or its refusal, and after a
# failover, applications can write.
environment: {version: mariadb, servers: 2}
steps:
  - session db1 BACKUP STAGE START; BACKUP STAGE FLUSH; BACKUP STAGE BLOCK_DDL; BACKUP STAGE BLOCK_COMMIT
  - and switchover
  - expect-writes
  - kill db0
  - expect-writes
