# MyISAM loses a new table in a power failure. Replication and GTIDs do not show that.
environment: {version: mariadb, servers: 5, semi_sync: true, nodes: 1, proxysql: cluster}
steps:
  - create-myisam
  - power-off primary,leader
  - and settle
  - repair servers
  - follow-advice
  - and switchover
