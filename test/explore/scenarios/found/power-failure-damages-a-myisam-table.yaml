# MyISAM loses a new table in a power failure. Replication and GTIDs do not show that, so the
# status must name the risk beforehand.
environment: {version: mariadb, servers: 5, semi_sync: true, nodes: 1, proxysql: cluster}
steps:
  - create-myisam
  - expect-output status | MyISAM | !without loss
  - power-off primary,leader
  - and settle
  - repair servers
  - follow-advice
  - and switchover
