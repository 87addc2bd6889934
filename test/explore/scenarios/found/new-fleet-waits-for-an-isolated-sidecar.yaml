# All sidecars lose their data while one of them is running, but cut off. Seed 478042.
environment: {version: mariadb, servers: 3, semi_sync: true, server_defaults: true, delay: 30ms, nodes: 3, proxysql: usual, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - cut-from-nodes follower
  - kill sidecars for 12s
  - and close-proxy leader for 15s
  - switchover-to replica1
