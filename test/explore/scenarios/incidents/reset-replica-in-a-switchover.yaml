# Somebody frees disk space on a replica with RESET MASTER, and it becomes the primary. MariaDB
# would restart its transaction numbers, and MySQL would not count its transactions as executed.
environment: {}
steps:
  - idle
  - reset-logs db1
  - expect-switchover db1
  - expect-writes
  - expect-replica db0,db2
  - expect-same-rows db0,db2
