# A clone of an unsynced former primary destroyed a row that only its tables had.
environment: {version: mariadb, servers: 3, semi_sync: true, fast_disks: true, server_defaults: true, delay: 30ms, nodes: 1, proxysql: usual, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - restart replicas
  - reset-logs replica1
  - long-read replica2
  - and power-off servers
  - and settle
  - repair servers
  - follow-advice
  - and power-off servers
  - switchover-to old-primary
