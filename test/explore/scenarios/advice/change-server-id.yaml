# No replica can be promoted, not even by force.
environment: {version: mariadb, semi_sync: true}
steps:
  - restart-with replicas --server-id=1
  - stop primary
  - expect-advice change_server_id
  - expect-remedy
