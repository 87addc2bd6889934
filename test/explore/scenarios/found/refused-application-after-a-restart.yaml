# After a restart, no sidecar knows a server that accepted the application.
environment: {version: mysql-8.0, replica_version: mysql-8.4, servers: 3, semi_sync: true, native_password: true, nodes: 3, proxysql: usual}
steps:
  - kill sidecars for 3s
  - and kill primary
