# With ProxySQL Cluster, a failover waits for ever and prints no remedy. Found with seed 133.
environment: {version: mariadb, nodes: 3}
steps:
  - sync-proxies proxies
  - power-off primary for 12s
