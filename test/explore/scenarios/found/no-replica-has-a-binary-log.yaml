# Nobody can be promoted, even by force. The status says how to get a candidate.
environment: {version: mysql-8.0, servers: 3, semi_sync: true}
steps:
  - restart-with replicas --skip-log-bin
  - and kill primary
