# The primary and a replica are down, so no server could commit under semi-sync.
environment: {version: mariadb, semi_sync: true}
steps:
  - kill db2 for 20s
  - kill db0
  - expect-next start_server two-servers-down
  - expect-writes
