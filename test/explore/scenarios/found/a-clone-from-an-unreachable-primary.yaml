# No replica reaches the primary, so a clone cannot end the wait of its commits.
environment: {version: mariadb, servers: 3, semi_sync: true, fast_disks: true, appliers: 4, nodes: 3, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - write-directly replica1
  - shift-clock primary for 1s 30s
  - long-read replica2
  - cut-from-servers primary,leader
