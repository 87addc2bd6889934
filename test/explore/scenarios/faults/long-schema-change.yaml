# A schema change blocks the only table of the application.
environment: {semi_sync: true}
steps:
  - long-alter primary for 15s
  - settle
  - expect-writes
  - expect-no-recovery
