# The new leader has never tested the only server that accepted the application.
environment: {version: mysql-8.0, replica_version: mysql-8.4, servers: 3, semi_sync: true, native_password: true, nodes: 3, proxysql: usual}
steps:
  - kill primary
  - and kill leader
