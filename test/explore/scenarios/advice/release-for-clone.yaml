# The only replica needs a clone, which cannot start while commits wait.
environment: {version: mysql-8.4, servers: 2, semi_sync: true}
steps:
  - purge-logs primary
  - reset-logs replica1
  - restart replica1
  - expect-advice release_for_clone
  - expect-writes
  - expect-advice clone
  - expect-command resume main | exit code 0
  - expect-replica db1
