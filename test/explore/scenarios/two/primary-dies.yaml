# The replica takes over alone. The old primary rejoins, and the cluster is ready again.
environment: {servers: 2, semi_sync: true, policy: 'anti_flap: 0s, semi_sync: {blocked: degrade}'}
steps:
  - expect-readiness ready
  - and kill primary
  - expect-primary db1
  - expect-writes
  - expect-no-loss
  - expect-status has been alone since
  - and repair db0
  - expect-replica db0
  - expect-readiness ready
  - expect-output events | confirms commits without a replica | Enough replicas have all commits
