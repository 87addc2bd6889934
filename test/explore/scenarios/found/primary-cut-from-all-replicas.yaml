# The status printed no remedy that restores writes. Found with seed 12070.
environment: {version: mariadb, servers: 3, semi_sync: true, fast_disks: true, server_defaults: true, appliers: 4, delay: 1ms, nodes: 1, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - stop-receiver replicas for 12s
  - downtime primary for 1s
  - stop-receiver replicas
  - cut-from-servers primary
