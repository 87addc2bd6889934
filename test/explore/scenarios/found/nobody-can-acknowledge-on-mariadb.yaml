# This is nobody-can-acknowledge.yaml on MariaDB.
environment: {version: mariadb, semi_sync: true}
steps:
  - stop-receiver replica2
  - wait 2s
  - purge-logs replica1
  - expect-status cannot fail over right now
  - kill primary
