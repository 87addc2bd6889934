# A session makes both appliers fail with an error that Remora does not know. No row differs, so
# Remora starts them again, and a failover loses nothing.
environment: {semi_sync: true}
steps:
  - expect-readiness ready
  - take-xa-name db1
  - take-xa-name db2
  - expect-replica db1
  - expect-replica db2
  - expect-readiness ready
  - kill db0
  - expect-writes
  - expect-no-loss
