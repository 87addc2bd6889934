# A power failure after a switchover damages a relay log. MySQL reports error 13117.
environment: {version: mysql-8.4, servers: 3, semi_sync: true}
steps:
  - expect-switchover db1
  - power-off servers for 2s
  - settle
  - expect-writes
  - expect-replica db0
  - expect-replica db2
