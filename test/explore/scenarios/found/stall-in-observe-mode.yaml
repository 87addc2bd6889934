# Remora writes no heartbeats in observe mode. The status said that clients could write.
environment: {version: mariadb, nodes: 1}
steps:
  - release
  - stall-disk primary for 14s
