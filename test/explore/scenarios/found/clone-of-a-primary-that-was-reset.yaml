# The reset removes the GTIDs of rows that only the primary has.
environment: {version: mysql-8.4, servers: 3, nodes: 1}
steps:
  - stop-receiver replicas
  - kill sidecars for 8s
  - and reset-logs primary
  - and kill primary for 1s
  - and settle
  - repair servers
  - wait 5s
