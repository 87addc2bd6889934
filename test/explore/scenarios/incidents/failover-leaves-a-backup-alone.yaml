# If another replica is available, no session is killed. The named lock shows that the session of
# the backup still exists.
environment: {servers: 3}
steps:
  - idle
  - session db1 DO GET_LOCK('backup', 0); FLUSH TABLES WITH READ LOCK
  - >-
    expect-output switchover main --to {db1} --dry-run | a global read lock is
    blocking writes
  - kill db0
  - expect-writes
  - expect-sql db1 SELECT IS_USED_LOCK('backup') IS NOT NULL
