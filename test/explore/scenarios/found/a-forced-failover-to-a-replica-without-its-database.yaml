# A new leader has not seen the drop. It must not offer that replica as the last resort.
environment: {version: mariadb, servers: 3, semi_sync: true, fast_disks: true, dns: true, appliers: 4, delay: 30ms, nodes: 1, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - downtime replica1
  - write-directly replica1
  - interrupt-clone replica2
  - and stop primary
  - and settle
  - restart leader
