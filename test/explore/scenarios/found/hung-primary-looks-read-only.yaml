# The disk of the primary hangs, and an operator forces a failover to the only replica. MySQL
# reports read_only while that statement still waits. The new primary must not wait for the old one.
environment: {version: mysql-8.0, servers: 2, semi_sync: true, delay: 30ms, nodes: 3}
steps:
  - wait 3s
  - stall-disk primary
  - stop-receiver replicas for 1s
