# This is backup-on-the-other-replica.yaml on MariaDB.
environment: {version: mariadb, semi_sync: true}
steps:
  - lock replica2
  - kill primary
  - expect-writes
