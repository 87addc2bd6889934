# One node cannot reach the primary, and the status says that all clients can write. Found with seed
# 23.
environment: {version: mariadb, nodes: 3}
steps:
  - cut-from-primary leader for 20s
