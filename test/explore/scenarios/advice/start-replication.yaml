# In observe mode, Remora has no command to start a replica.
environment: {version: mariadb}
steps:
  - release
  - stop-applier db1
  - expect-advice start_replication
  - expect-replica db1
