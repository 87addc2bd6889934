# Somebody frees disk space on a replica with RESET MASTER, and it becomes the primary. MariaDB
# would restart its transaction numbers, and MySQL would not count its transactions as executed.
environment: {}
steps:
  - idle
  - reset-logs db1
  - and kill db2
  - and kill db0
  - expect-writes
  - repair db2
  - expect-replica db2
  - expect-same-rows db2
