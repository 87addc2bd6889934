# A fleet without data named a binary log consumer as the possible primary.
environment: {version: mysql-8.0, replica_version: mysql-8.4, servers: 3, semi_sync: true, fast_disks: true, native_password: true, delay: 1ms, nodes: 1, proxysql: cluster, no_data_dir: true}
steps:
  - stop-receiver replicas for 6s
  - stop sidecars for 12s
  - and close-proxy leader for 15s
  - restart primary
  - and settle
  - repair servers
  - follow-advice
  - consume primary
  - stop-applier replica1
  - wait 1s
  - cut-from-primary replica2
  - stall-disk primary for 3s
