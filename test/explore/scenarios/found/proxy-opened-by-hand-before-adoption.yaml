# Without a data_dir, the sidecar does not learn of `remora proxy open` after a manual failover.
environment: {version: mysql-8.4, servers: 2, semi_sync: true, nodes: 1, no_data_dir: true}
steps:
  - kill sidecars for 8s
  - and restore-backup primary
  - and settle
