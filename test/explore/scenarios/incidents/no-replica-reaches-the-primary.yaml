# The primary answers Remora, and its commits wait. No reconnect helps.
environment: {version: mariadb, semi_sync: true}
steps:
  - cut-from-servers primary
  - wait 3s
  - expect-writes
  - expect-no-loss
