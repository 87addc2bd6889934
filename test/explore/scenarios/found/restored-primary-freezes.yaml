# The primary is restored from an old backup while a replica lags, and then freezes. Found with
# seed 11009.
environment: {version: mariadb, servers: 5, server_defaults: true, delay: 30ms, nodes: 3, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - stop-applier replica2
  - restore-backup primary
  - freeze primary
