# The fleet loses its data. The primary and a diverged former primary are read-only.
environment: {version: mariadb, servers: 3, fast_disks: true, server_defaults: true, nodes: 3, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - stop-receiver db2 # first, so that it cannot be ahead of db1
  - and stop-receiver db1
  - expect-writes
  - kill primary
  - repair db1
  - and repair db2
  - expect-writes
  - repair db0
  - wait 1s
  - kill sidecars
  - and kill primary
  - repair servers
  - repair sidecars
  - expect-advice choose_primary
  - expect-remedy
  - expect-primary db1
  - expect-finding db0 OldPrimaryDiverged
