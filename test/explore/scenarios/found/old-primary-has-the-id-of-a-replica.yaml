# The old primary and a replica have one server_id. Both must not connect to the new primary.
environment: {version: mariadb, servers: 4, semi_sync: true, server_defaults: true, dns: true, delay: 1ms, nodes: 1, proxysql: cluster, policy: 'anti_flap: 0s'}
steps:
  - restart-with replica1 --server-id=1
  - lose-relay-log replica1
  - privileged-tool primary for 6s
  - kill primary for 6s
  - and settle
  - repair servers
  - follow-advice
  - privileged-tool primary for 6s
