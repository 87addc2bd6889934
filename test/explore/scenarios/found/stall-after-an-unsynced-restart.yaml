# Commits wait after a power failure. The history must still report the possible loss.
environment: {version: mysql-8.4, replica_version: mysql-9, servers: 2, semi_sync: true, fast_disks: true, server_defaults: true, appliers: 4, delay: 1ms, nodes: 1, proxysql: usual}
steps:
  - flush replicas
  - lock-table primary
  - switchover-to replica1
  - and settle
  - repair servers
  - follow-advice
  - consume primary for 6s
  - power-off servers for 12s
