# After the failover, the only replica reconnects every 5 s and receives nothing. Seed 472052.
environment: {version: mariadb, servers: 3, chain: true, semi_sync: true, appliers: 4, delay: 1ms, nodes: 1, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - restart-with replicas --skip-log-bin
  - stop-applier replicas
  - lock replica1
  - wait 9s
  - cut-from-primary replica2
  - switchover-to replica2
  - and settle
  - wait 9s
  - write-directly replica1
  - lock replica1
  - wait 9s
  - stop-receiver replica2
  - freeze primary
