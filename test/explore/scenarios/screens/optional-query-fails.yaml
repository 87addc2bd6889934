# One replica returns error 1577 for its scheduled events, and the primary dies.
environment: {version: mariadb, semi_sync: true}
steps:
  - sql db1 SET sql_log_bin=0; ALTER TABLE mysql.event DROP COLUMN body_utf8
  - restart db1
  - expect-replica db2
  - wait 5s
  - kill db0
  - expect-writes
  - expect-next start_server optional-query-fails
