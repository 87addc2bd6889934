# A new member of a ProxySQL Cluster deletes the query rules of all members. Found with seed 12.
environment: {version: mariadb, servers: 2, nodes: 3, proxysql: cluster}
steps:
  - reinstall proxy1
  - wait 15s
