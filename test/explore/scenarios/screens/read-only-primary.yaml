# Somebody has made the primary read-only.
environment: {version: mariadb, semi_sync: true}
steps:
  - sql db0 SET GLOBAL read_only=1
  - expect-next set_writable read-only-primary
  - expect-remedy
