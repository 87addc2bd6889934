# The advised clone cannot help a replica with the primary's server_id. Found with seed 3004.
environment: {version: mariadb, servers: 2, semi_sync: true}
steps:
  - restart-with replicas --server-id=1
