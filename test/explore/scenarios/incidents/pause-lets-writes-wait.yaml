# https://github.com/patroni/patroni/issues/768: the tool continues to choose the replicas that must
# acknowledge although it is paused. Remora does not. If writes wait for that reason, the status
# says that the pause has to end.
environment: {version: mariadb, servers: 2, semi_sync: true}
steps:
  - pause
  - sql db1 SET GLOBAL rpl_semi_sync_slave_enabled=0; STOP SLAVE IO_THREAD; START SLAVE IO_THREAD
  - expect-output status -v | exit code 2 | NOBODY CAN WRITE | Skipped | remora resume main
  - expect-command resume main | exit code 0
  - expect-writes
