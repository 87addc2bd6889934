# The primary and the leader are cut off from all other hosts at the same time.
environment: {semi_sync: true, nodes: 3, dns: true}
steps:
  - isolate primary,leader
  - expect-writes
  - expect-no-loss
