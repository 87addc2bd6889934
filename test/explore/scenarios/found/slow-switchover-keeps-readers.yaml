# A slow test write made a switchover end the sessions of readers, which blocked nothing.
environment: {version: mysql, servers: 3}
steps:
  - report db1 for 12s
  - and report db0 for 12s
  - and slow-commits db1 for 12s
  - expect-switchover db1
