# A failover to a replica that has lost a database is no remedy.
environment: {version: mariadb, servers: 3, semi_sync: true, fast_disks: true, server_defaults: true, dns: true, appliers: 4, nodes: 3, policy: 'anti_flap: 0s'}
steps:
  - large-transaction
  - drain follower for 1s
  - stall-disk primary
  - and settle
  - large-transaction
  - power-off replica2
  - interrupt-clone replica1
  - lock replica1
  - wait 9s
  - stop-receiver replica2
