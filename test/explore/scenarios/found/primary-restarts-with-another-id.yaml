# All servers restart with the server_id of the old primary, so none is recognized. The status must
# say how to get the primary back. Seed 482013.
environment: {version: mariadb, servers: 3, appliers: 4, nodes: 1, proxysql: usual}
steps:
  - restore-backup primary
  - and restart-with replicas --server-id=1
  - and settle
  - expect-status a-server-was-replaced
  - restart-with db1 --server-id=2 # as that page says
  - restart-with db2 --server-id=3
  - expect-remedy
