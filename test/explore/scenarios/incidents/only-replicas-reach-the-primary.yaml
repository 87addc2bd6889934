# The primary is not dead, but it confirms nothing.
environment: {version: mariadb, semi_sync: true}
steps:
  - cut-from-nodes primary
  - wait 3s
  - expect-writes
  - expect-no-loss
