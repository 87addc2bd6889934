# The primary restarts read-only while its only replica cannot be read.
environment: {version: mysql-8.0, servers: 2, fast_disks: true, dns: true, tls: true, appliers: 4, nodes: 1}
steps:
  - lose-relay-log replicas
  - stall-disk replicas
  - reinstall proxy1
  - and failover
  - and settle
  - restart primary
