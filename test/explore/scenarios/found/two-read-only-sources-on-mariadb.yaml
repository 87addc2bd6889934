# The fleet loses its data. The primary and a diverged former primary are read-only.
environment: {version: mariadb, servers: 3, fast_disks: true, server_defaults: true, nodes: 3, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - stop-receiver replicas for 4s
  - kill primary
  - wait 4s
  - expect-writes
  - repair servers
  - settle
  - kill sidecars for 6s
  - and kill primary for 2s
  - settle
  - expect-remedy
  - expect-primary db1
  - expect-finding db0 OldPrimaryDiverged
