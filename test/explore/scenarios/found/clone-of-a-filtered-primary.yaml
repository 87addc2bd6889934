# A clone counts as complete although the primary still logs too little. Found with seed 458023.
environment: {version: mariadb, servers: 2, server_defaults: true, dns: true, nodes: 1}
steps:
  - restart-with replica1 --binlog-ignore-db=lab
  - idle
  - and failover
  - and settle
  - repair servers
  - follow-advice
  - restart-with replica1 --binlog-ignore-db=lab
  - power-off primary,leader for 1s
