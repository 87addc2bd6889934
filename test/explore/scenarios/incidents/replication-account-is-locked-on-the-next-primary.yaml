# The next preflight is a minute away. Remora notices the changed account sooner, and promotes the
# other replica.
environment: {semi_sync: true}
steps:
  - expect-readiness ready
  - restrict-account db1 lock
  - wait 8s
  - kill db0
  - expect-primary db2
  - expect-writes
