# db2 cannot be promoted, and is the only acknowledger. Its relay log has what db1 has purged.
environment: {version: mariadb, servers: 3, semi_sync: true}
steps:
  - restart-with db2 --skip-log-bin
  - expect-writes
  - wait 3s
  - stop-applier db2
  - purge-logs db1
  - purge-logs db1
  - kill primary
  - expect-status Start only the SQL thread
  - repair db2
  - expect-writes
  - expect-no-loss
  - expect-same-rows db2
