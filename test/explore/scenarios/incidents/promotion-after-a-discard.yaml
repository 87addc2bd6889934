# An errant transaction is reverted, and the replica becomes the primary before the next write.
environment: {servers: 2}
steps:
  - idle
  - write-directly db1
  - expect-finding db1 ErrantGTIDStructureWarning
  - follow-advice
  - expect-switchover db1
  - expect-writes
  - expect-same-rows db0
