# Remora cannot log in to see why its heartbeat hangs. The status said that clients could write.
environment: {version: mariadb, servers: 5, chain: true, semi_sync: true, server_defaults: true, dns: true, nodes: 3, policy: 'anti_flap: 0s'}
steps:
  - stop-applier replica2
  - change-password primary remora
  - stall-disk primary
