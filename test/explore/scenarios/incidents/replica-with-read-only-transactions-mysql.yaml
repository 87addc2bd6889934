# Whatever prevents writes on the only replica: after a switchover or its refusal, and after a
# failover, applications can write.
environment: {version: mysql, servers: 2}
steps:
  - sql db1 SET GLOBAL TRANSACTION READ ONLY
  - and switchover
  - expect-writes
  - kill db0
  - expect-writes
