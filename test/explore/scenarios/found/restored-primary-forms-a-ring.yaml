# The restored primary replicates from its own replica, and skips the transactions that it lost.
environment: {version: mariadb, servers: 2, fast_disks: true, server_defaults: true, delay: 30ms, nodes: 1, proxysql: cluster}
steps:
  - reinstall proxy1
  - stop-applier replicas
  - and restore-backup primary
  - stall-disk primary
  - and settle
  - repair servers
  - follow-advice
  - and restore-backup primary
  - and shift-clock proxy1 for 1s -2h
  - stop-receiver replicas for 6s
  - and restart primary
