# The replica lacks confirmed commits, so Remora waits for the primary.
environment: {servers: 2, semi_sync: true, policy: 'anti_flap: 0s, semi_sync: {blocked: degrade}'}
steps:
  - expect-readiness ready
  - and kill replica1
  - expect-finding db0 PrimaryAlone
  - expect-writes
  - and kill db0
  - and repair db1
  - expect-output status | NOBODY CAN WRITE | has been alone since
  - expect-command failover main --dry-run | has been alone since
  - and repair db0
  - expect-writes
  - expect-primary db0
  - expect-readiness ready
  - expect-no-loss
