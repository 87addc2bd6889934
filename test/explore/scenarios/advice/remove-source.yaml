# Somebody has made the primary a read-only replica.
environment: {version: mariadb}
steps:
  - sql db0 SET GLOBAL read_only=1
  - replicate db0 db1
  - expect-advice remove_source
  - expect-remedy
