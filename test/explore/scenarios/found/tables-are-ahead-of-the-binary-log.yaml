# A power failure shortens the primary's binary log, while its tables keep rows that no replica has
# received. A clone must not destroy them. Found with seed 31162.
environment: {version: mariadb, servers: 3, fast_disks: true, server_defaults: true, appliers: 4, nodes: 3, policy: 'anti_flap: 0s'}
steps:
  - consume primary for 3s
  - stop-receiver replicas
  - and settle
  - lock-table primary for 12s
  - power-off servers for 3s
