# Also without semi-sync, a session that waits for space in the binary log must not be killed.
environment: {version: mysql-8.4}
steps:
  - fill-disk primary
  - wait 25s
  - expect-writes
  - wait 15s
  - expect-sql db0 SELECT 1
