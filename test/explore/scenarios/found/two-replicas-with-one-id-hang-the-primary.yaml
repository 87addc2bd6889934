# Two replicas with one server_id make the primary hang again and again. The advised statements end
# that. Reduced from seed 479078.
environment: {version: mariadb, servers: 3, semi_sync: true, appliers: 4, nodes: 1}
steps:
  - restart-with replicas --server-id=9
  - expect-status SET GLOBAL server_id=1000000; START SLAVE
  - sql db2 SET GLOBAL server_id=1000000; START SLAVE
  - expect-replica db1
  - expect-replica db2
  - wait 10s
  - expect-writes
  - expect-no-loss
