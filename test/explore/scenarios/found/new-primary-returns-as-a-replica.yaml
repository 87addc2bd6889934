# The backup of a new primary is from its time as a replica. The restore takes less than a second,
# and no sidecar sees it. The advice must not make this server writable.
environment: {version: mysql-8.4, servers: 3, semi_sync: true}
steps:
  - switchover-to replica1
  - wait 1s
  - freeze sidecars for 12s
  - and restore-backup primary
  - settle
  - expect-remedy
  - expect-no-loss
