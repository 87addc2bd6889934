# MySQL logs ANALYZE TABLE on a replica only if an administrator may write there. It changes no
# data, so the replica stays a candidate without any help.
environment: {version: mysql, servers: 2}
steps:
  - idle
  - sql db1 SET GLOBAL super_read_only=0; ANALYZE TABLE lab.writes; SET GLOBAL super_read_only=1
  - wait 5s
  - kill primary
  - expect-writes
