# A logged FLUSH stops the applier of the only replica, and then the primary dies.
environment: {version: mariadb, servers: 3, server_defaults: true, tls: true, nodes: 1}
steps:
  - sync-proxies proxies
  - freeze primary
  - and settle
  - sync-proxies proxies
  - flush servers
  - reset-logs replica1
  - kill primary
