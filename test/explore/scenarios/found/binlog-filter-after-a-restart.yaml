# A replica that was restarted with a binary log filter is promoted. Found with seed 50.
environment: {version: mariadb, servers: 2}
steps:
  - restart-with replica1 --binlog-ignore-db=lab
  - switchover
