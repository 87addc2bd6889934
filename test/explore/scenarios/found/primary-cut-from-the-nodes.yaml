# No node reaches the primary, but its replicas do. The status prints no command. Found with seed
# 51.
environment: {version: mariadb, servers: 2}
steps:
  - cut-from-nodes primary
