# The primary dies while the cluster is paused.
environment: {version: mariadb, semi_sync: true}
steps:
  - pause
  - kill db0
  - expect-next resume paused-cluster
  - expect-remedy
