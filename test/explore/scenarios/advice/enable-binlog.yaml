# Nobody can be promoted, even by force.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - restart-with replicas --skip-log-bin
  - and kill primary
  - expect-advice enable_binlog
  - expect-remedy
