# The backup is older than Remora's password, so Remora cannot see that the primary is read-only.
# Found with seed 31134.
environment: {version: mysql, servers: 2, semi_sync: true, fast_disks: true, nodes: 3}
steps:
  - rotate-password
  - restore-backup primary
