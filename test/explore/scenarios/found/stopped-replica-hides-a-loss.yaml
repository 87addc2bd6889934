# Only db1 acknowledges the last writes, and fails together with the primary. The stopped db3 must
# not count in its place.
environment: {servers: 4, semi_sync: true}
steps:
  - stop-receiver db3
  - cut-from-primary db2
  - and wait 1s
  - and freeze db1
  - and kill db0
  - wait 8s
  - expect-status can reach 1 of 2 semi-sync replicas
  - repair db1
  - expect-writes
  - expect-no-loss
