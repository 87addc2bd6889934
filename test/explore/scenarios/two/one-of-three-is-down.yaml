# The primary dies during the reboot of a replica.
environment: {semi_sync: true, policy: 'semi_sync: {blocked: degrade}'}
steps:
  - expect-readiness ready
  - and kill db2
  - expect-finding db2 ReplicaDead
  - expect-readiness ready
  - kill db0
  - expect-primary db1
  - expect-writes
  - expect-no-loss
  - and repair db2
  - expect-output status | !alone
