# Two failovers later, the restored primary still has the only copy of a tool's rows. Found with
# seed 31206.
environment: {version: mariadb, servers: 3, semi_sync: true, server_defaults: true, appliers: 4, delay: 1ms, nodes: 3, proxysql: usual}
steps:
  - privileged-tool primary
  - restore-backup primary
  - stop primary
  - and settle
  - stop-applier replica1
  - wait 1s
  - cut-from-primary replica2
  - stop primary
