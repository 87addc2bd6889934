# The power failure removes the last transactions from the binary log, but not from the tables.
environment: {version: mariadb, servers: 3, fast_disks: true, nodes: 3}
steps:
  - sql db0 SET GLOBAL sync_binlog=1; SET gtid_seq_no=100000; CREATE DATABASE long_history
  - stop-receiver replicas
  - sql db0 SET GLOBAL sync_binlog=0
  - wait 3s
  - power-off db0 for 12s
  - wait 3s
  - restart sidecars
  - and settle
  - wait 3s
  - expect-finding db0 ReplicaIncomplete
  - follow-advice
