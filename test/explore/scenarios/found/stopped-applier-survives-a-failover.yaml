# A person has stopped the SQL thread of a replica before a harmful statement.
# A failover started it.
environment: {version: mariadb, servers: 3}
steps:
  - stop-applier db2
  - wait 3s
  - kill db0
  - expect-primary db1
  - expect-writes
  - wait 5s
  - repair db2
