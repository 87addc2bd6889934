# ANALYZE TABLE is logged on a replica as a transaction of its own. It changes no row.
environment: {version: mariadb, servers: 2}
steps:
  - idle
  - sql db1 ANALYZE TABLE lab.writes
  - expect-finding db1 ErrantGTIDStructureWarning
  - follow-advice
  - expect-replica db1
