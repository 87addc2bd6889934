# MySQL aborts if a session is killed while it waits for space in the binary log.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - fill-disk primary
  - wait 3s
  - expect-writes
  - expect-no-loss
  - wait 15s
  - expect-sql db0 SELECT 1
