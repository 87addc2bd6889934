# A restarted primary stays read-only because a binary log consumer cannot be read. Found with seed
# 53.
environment: {version: mariadb, servers: 2, policy: 'failover: manual'}
steps:
  - consume primary
  - restart primary
