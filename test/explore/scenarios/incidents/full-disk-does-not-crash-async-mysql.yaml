# Without semi-sync too, MySQL aborts if a session is killed while it waits for space in the binary log.
environment: {version: mysql-8.4}
steps:
  - fill-disk primary
  - wait 25s
  - expect-writes
  - wait 15s
  - expect-sql db0 SELECT 1
