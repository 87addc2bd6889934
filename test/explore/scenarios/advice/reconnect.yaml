# In observe mode, Remora reconnects no replica.
environment: {version: mariadb, semi_sync: true}
steps:
  - release
  - lose-connection replicas
  - expect-advice reconnect
  - expect-writes
