# Two replicas with one server_id make the primary hang again and again. Seed 479078.
environment: {version: mariadb, servers: 3, chain: true, semi_sync: true, appliers: 4, nodes: 1, policy: 'anti_flap: 0s'}
steps:
  - shift-clock leader 2h
  - switchover
  - and settle
  - restart-with replicas --server-id=1
  - break-config sidecars
  - fill-disk primary
