# Without gtid_strict_mode, which is MariaDB's default, replication continues after an errant
# transaction. Its sequence number then no longer shows how many there are.
environment: {version: mariadb, servers: 2, options: --gtid-strict-mode=0}
steps:
  - write-directly db1
  - expect-status has 1 transaction
  - expect-status transaction is saved in
  - follow-advice
  - expect-replica db1
  - expect-same-rows db1
