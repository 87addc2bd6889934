# Whatever prevents writes on the only replica: after a switchover or its refusal, and after a
# failover, applications can write.
environment: {servers: 2}
steps:
  - lock db1
  - and switchover
  - expect-writes
  - kill db0
  - expect-writes
