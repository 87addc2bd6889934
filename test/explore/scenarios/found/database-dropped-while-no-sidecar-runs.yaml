# A new leader must prefer the replica that has all databases.
environment: {version: mariadb, servers: 3, tls: true, nodes: 3, proxysql: cluster}
steps:
  - stop sidecars for 6s
  - interrupt-clone replica1
  - and freeze primary
  - and settle
  - interrupt-clone replica1
  - lock replicas
  - freeze sidecars for 12s
  - and close-proxy leader for 3s
  - stall-disk primary for 6s
  - repair replicas # behind a lock, an applier cannot show that it will fail
