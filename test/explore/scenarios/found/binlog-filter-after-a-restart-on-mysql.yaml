# This is binlog-filter-after-a-restart.yaml on MySQL.
environment: {version: mysql-8.4, servers: 2}
steps:
  - restart-with replica1 --binlog-ignore-db=lab
  - switchover
