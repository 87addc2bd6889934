# A clone left the replica without a source and with the primary's server_id. When that was
# corrected, Remora took it for another address of the primary. Found with seed 470010.
environment: {version: mariadb, servers: 2, semi_sync: true, appliers: 4, nodes: 1, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - freeze sidecars
  - restart-with replicas --server-id=1
  - power-off primary
  - and settle
  - privileged-tool primary for 20s
  - flush servers
  - switchover-to replica1
