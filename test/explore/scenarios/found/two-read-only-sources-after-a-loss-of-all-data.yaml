# The fleet loses its data. The primary and a diverged former primary are read-only. Seed 476063.
environment: {version: mysql-8.0, servers: 3, semi_sync: true, fast_disks: true, server_defaults: true, native_password: true, appliers: 4, nodes: 3, proxysql: usual, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - privileged-tool primary
  - kill follower
  - stop-receiver replicas for 3s
  - freeze primary for 20s
  - and settle
  - repair servers
  - follow-advice
  - downtime primary
  - reinstall proxy1
  - kill primary
