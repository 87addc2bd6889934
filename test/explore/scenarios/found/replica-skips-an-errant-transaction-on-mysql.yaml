# This is replica-skips-an-errant-transaction.yaml on MySQL.
environment: {version: mysql-8.4, servers: 3, nodes: 3}
steps:
  - write-directly replica1
  - wait 3s
  - kill replica2
  - kill primary
