# A replica missed a failover, and had the last transactions only in its relay log. Remora repointed
# it, which deleted them.
environment: {version: mariadb, servers: 3}
steps:
  - stop-applier db2
  - cut-from-primary db1
  - isolate db2 for 12s
  - kill db0
  - expect-primary db1
  - wait 15s
  - expect-finding db2 ConnectedToWrongPrimary
