# ProxySQL Cluster begins to synchronize the servers, and then the primary dies.
environment: {version: mariadb}
steps:
  - sync-proxies proxies
  - kill primary
  - expect-advice remove_conflict
  - expect-writes
