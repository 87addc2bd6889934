# The disk of a sidecar is full. The status says so before a failover needs that disk.
environment: {nodes: 3}
steps:
  - fill-disk follower
  - expect-status its disk is not writable
  - kill primary
  - expect-writes
