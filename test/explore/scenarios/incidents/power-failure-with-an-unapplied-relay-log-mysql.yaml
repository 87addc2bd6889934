# The power fails for all servers and sidecars. The replica that acknowledged the last writes had
# not applied them, and boots without its relay log. Nobody is promoted, and the writes are there
# when the primary returns.
environment: {version: mysql, semi_sync: true, options: --relay-log-recovery=ON}
steps:
  - kill db2
  - and sql db1 STOP REPLICA SQL_THREAD
  - expect-writes
  - kill sidecar1 # the pause before it lets the sidecar save a reading of the primary
  - and kill db0,db1
  - and repair db1,db2
  - and repair sidecar1
  - expect-status acknowledged transactions may be lost
  - and repair db0
  - expect-writes
  - expect-primary db0
  - expect-no-recovery
  - expect-no-loss
