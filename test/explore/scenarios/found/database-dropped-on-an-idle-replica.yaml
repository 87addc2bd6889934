# No transaction stops replication, so only the list of databases shows the damage.
environment: {version: mariadb, servers: 3, semi_sync: true}
steps:
  - idle
  - wait 6s
  - interrupt-clone replica1
  - wait 16s
  - kill primary
