# The next preflight is a minute away, but Remora notices the changed account at once. The other
# replica could not fetch the last commit from this one.
environment: {semi_sync: true}
steps:
  - expect-readiness ready
  - restrict-account db1 lock
  - expect-readiness not_ready
  - expect-output status | refuses the replication account
