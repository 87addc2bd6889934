# The primary and a replica are down, so no server could commit under semi-sync.
environment: {version: mariadb, semi_sync: true}
steps:
  - kill db2
  - kill db0
  - expect-advice start_server
  - expect-writes
