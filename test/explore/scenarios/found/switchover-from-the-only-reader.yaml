# The primary was the only reader, and a switchover ended its reads. Found with seed 471020.
environment: {version: mysql-8.0, servers: 3, semi_sync: true, server_defaults: true, native_password: true, nodes: 3, policy: 'anti_flap: 0s'}
steps:
  - lock replicas for 12s
  - and change-password replica1 for 1s repl
  - stop-applier replicas for 6s
  - stop sidecars for 12s
  - and close-proxy leader for 3s
  - switchover-to replica1
