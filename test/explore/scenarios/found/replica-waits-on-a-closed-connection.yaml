# The primary closes the replication connection, and the replica does not notice.
environment: {version: mariadb, servers: 2, server_defaults: true, nodes: 3, proxysql: usual}
steps:
  - reject primary for 12s
