# A backup blocks the repointing of the only replica that is left to acknowledge commits.
environment: {version: mariadb, servers: 3, semi_sync: true, appliers: 4, nodes: 1, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - lock replica2
  - switchover-to replica1
  - restart sidecars
  - kill replica1
