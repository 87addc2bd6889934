# One replica alone does not accept the replication account. As the primary it would have no
# replica, and under semi-sync nobody could write.
environment: {semi_sync: true}
steps:
  - change-password db1 repl
  - expect-command switchover main --to {db1} | !exit code 0 | replication account
  - and kill db0
  - expect-primary db2
  - expect-writes
