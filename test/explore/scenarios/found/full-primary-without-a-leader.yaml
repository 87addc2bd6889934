# Without a leader, the status must not claim that a primary with a full disk commits. Seed 480039.
environment: {version: mariadb, servers: 5, chain: true, server_defaults: true, appliers: 4, delay: 30ms, nodes: 1, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - fill-disk sidecars
  - fill-disk primary
  - and settle
  - fill-disk primary
  - freeze sidecars for 12s
  - and close-proxy leader for 15s
