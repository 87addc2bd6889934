# A new primary would get the same load, so Remora keeps this one.
environment: {version: mysql-8.4, semi_sync: true}
steps:
  - overload primary for 40s
  - settle
  - expect-writes
  - expect-no-recovery
