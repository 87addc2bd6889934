# No remedy makes the only replica promotable. Found with seed 457054.
environment: {version: mysql-8.0, replica_version: mysql-8.4, servers: 2, fast_disks: true, server_defaults: true, native_password: true, dns: true, appliers: 4, delay: 1ms, nodes: 1, no_data_dir: true}
steps:
  - consume primary for 1s
  - purge-logs servers
  - reset-logs replica1
  - freeze primary
