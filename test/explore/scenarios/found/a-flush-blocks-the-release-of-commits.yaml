# The status printed no remedy that restores writes. Found with seed 12042.
environment: {version: mysql-9, servers: 3, semi_sync: true, delay: 30ms, nodes: 1, proxysql: cluster}
steps:
  - fill-disk replicas
  - purge-logs servers
