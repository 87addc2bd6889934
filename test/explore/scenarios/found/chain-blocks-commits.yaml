# Commits wait, although the end of a chain could acknowledge them. Found with seed 3060.
environment: {version: mariadb, servers: 3, chain: true, semi_sync: true}
steps:
  - cut-from-primary replica1
  - expect-writes
