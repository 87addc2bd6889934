# The new server follows the primary that exists at the end of its copy.
environment: {semi_sync: true, servers: 4}
steps:
  - replace-server db3
  - kill primary
  - expect-writes
  - expect-operation
  - expect-replica db3
  - expect-no-loss
