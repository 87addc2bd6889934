# The last replica needs a clone, which cannot start while commits wait.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - stop-receiver db1
  - purge-logs primary
  - repair db1
  - kill db2
  - expect-advice release_for_clone
  - expect-writes
  - expect-advice clone
  - expect-command resume main | exit code 0
  - expect-replica db1
