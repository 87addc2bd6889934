# A backup holds its lock on the only replica when the primary dies. The promotion ends that
# session.
environment: {servers: 2}
steps:
  - lock db1
  - and kill db0
  - expect-writes
