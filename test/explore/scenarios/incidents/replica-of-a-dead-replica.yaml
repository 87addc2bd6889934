# The primary and its only direct replica die at once. The replica of that one has everything, and
# was not promoted.
environment: {chain: true}
steps:
  - idle
  - freeze db1
  - and kill db0
  - expect-writes
  - expect-primary db2
  - repair db1
  - expect-replica db1
