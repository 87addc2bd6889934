# An ALTER TABLE waits for a semi-sync acknowledgement and keeps its lock.
environment: {version: mysql-8.4, servers: 3, semi_sync: true, server_defaults: true, nodes: 3, proxysql: usual}
steps:
  - reset-logs primary
  - alter-table
