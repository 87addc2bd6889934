# A replica loses a database seconds before the primary fails, and is promoted.
# Remora notices that only afterwards.
environment: {version: mariadb, servers: 3, chain: true, fast_disks: true, server_defaults: true, dns: true, appliers: 4, delay: 30ms, nodes: 1}
steps:
  - change-password servers for 3s remora
  - interrupt-clone replica1
  - and power-off primary
  - and settle
  - repair servers
  - follow-advice
  - change-password servers for 3s remora
  - stop sidecars for 12s
  - and close-proxy leader for 15s
  - switchover-to old-primary
