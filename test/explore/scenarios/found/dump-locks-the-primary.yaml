# Heartbeats commit while all clients wait for a table. The status said "Healthy".
environment: {version: mariadb, nodes: 1}
steps:
  - lock-table primary for 14s
