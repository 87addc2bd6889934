# A MariaDB replica with an errant transaction is promoted by force. The old primary never gets it.
environment: {version: mariadb, servers: 2, semi_sync: true, fast_disks: true, nodes: 1, proxysql: cluster, policy: 'anti_flap: 0s'}
steps:
  - rotate-password
  - write-directly replica1
  - consume-with-acks primary for 1s
  - kill primary
