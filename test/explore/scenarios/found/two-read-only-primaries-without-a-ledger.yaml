# The primary and a former primary are read-only, and the fleet has lost its ledger.
environment: {version: mysql-8.4, servers: 3, fast_disks: true, dns: true, nodes: 3, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - consume primary for 6s
  - stop-receiver replicas for 3s
  - purge-logs replica1
  - stop primary
  - and settle
  - purge-logs primary
  - and downtime replica1 for 3s
  - stop sidecars for 12s
  - and close-proxy leader for 3s
  - stop primary for 3s
