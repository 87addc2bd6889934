# One proxy waits for an idle session. The others must stay prepared until the switchover starts.
environment: {version: mariadb, servers: 2, server_defaults: true, delay: 30ms, nodes: 3, proxysql: usual}
steps:
  - privileged-tool primary
  - alter-table
  - switchover-to replica1
