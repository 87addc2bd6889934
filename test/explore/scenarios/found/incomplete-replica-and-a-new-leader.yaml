# db2 has skipped rows. A new leader cannot measure that while the primary is dead.
environment: {version: mariadb, nodes: 3, chain: true, options: --gtid-strict-mode=0}
steps:
  - stop db2
  - reset-logs db1
  - wait 3s
  - repair db2
  - expect-finding db2 ReplicaIncomplete
  - wait 3s
  - kill db1
  - wait 3s
  - kill leader
  - and kill db0
  - wait 8s
