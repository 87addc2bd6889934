# No replica can be promoted, not even by force. The status must say how to change that.
environment: {version: mariadb, semi_sync: true}
steps:
  - restart-with replicas --server-id=1
  - stop primary
