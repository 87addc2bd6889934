# A restored old primary writes a row with a GTID that the cluster has already used.
environment: {version: mysql-8.0, servers: 4, native_password: true, nodes: 1, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - restore-backup primary
  - shift-clock primary -2h
  - switchover-to replica1
  - and settle
  - shift-clock primary -2h
  - write-directly replica1
  - consume-with-acks primary for 6s
  - switchover
