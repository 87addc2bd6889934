# The main job: a killed primary is replaced, and returns as a replica.
environment: {servers: 2}
steps:
  - idle
  - kill primary
  - expect-writes
  - expect-primary db1
  - repair db0
  - expect-replica db0
