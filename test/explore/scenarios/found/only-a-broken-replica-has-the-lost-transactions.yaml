# The new primary loses transactions that only a broken replica has. This depends on timing.
environment: {version: mariadb, servers: 3, semi_sync: true, fast_disks: true, dns: true, appliers: 4, delay: 1ms, nodes: 3, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - interrupt-clone replica1
  - and drain follower
  - isolate primary
  - and settle
  - and reinstall proxy1
  - power-off primary for 20s
