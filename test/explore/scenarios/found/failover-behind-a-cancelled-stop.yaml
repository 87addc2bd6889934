# A cancelled STOP SLAVE waits for a backup and blocks the failover. Found with seed 459095.
environment: {version: mariadb, servers: 3, semi_sync: true, appliers: 4, delay: 1ms, nodes: 1, proxysql: cluster, policy: 'anti_flap: 0s'}
steps:
  - lock replica2
  - switchover-to replica1
  - and settle
  - reinstall proxy1
  - freeze primary
