# The replica below a filtered intermediate primary served reads without the rows.
environment: {version: mysql-8.4, servers: 3, chain: true, nodes: 1}
steps:
  - restart-with replicas --binlog-ignore-db=lab
  - wait 3s
