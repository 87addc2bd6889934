# This is conflict-stalls-the-failover.yaml on MySQL.
environment: {version: mysql-8.4, nodes: 3}
steps:
  - sync-proxies proxies
  - power-off primary for 12s
