# MySQL logs ANALYZE TABLE on a replica only if an administrator may write there.
environment: {version: mysql, servers: 2}
steps:
  - idle
  - sql db1 SET GLOBAL super_read_only=0; ANALYZE TABLE lab.writes; SET GLOBAL super_read_only=1
  - expect-finding db1 ErrantGTIDStructureWarning
  - follow-advice
  - expect-replica db1
