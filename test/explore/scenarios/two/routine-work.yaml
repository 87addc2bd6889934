# A drain, a switchover and a rolling restart cause no error.
environment: {servers: 2, semi_sync: true, policy: 'anti_flap: 0s, semi_sync: {blocked: degrade}'}
steps:
  - expect-readiness ready
  - expect-command server drain main {db1} | exit code 0
  - expect-sql db1 SELECT 1
  - expect-status has been alone since
  - and restart db1
  - expect-command server undrain main {db1} | exit code 0
  - expect-readiness ready
  - expect-switchover db1
  - expect-readiness ready
  - and rolling-restart
  - expect-operation
  - expect-readiness ready
  - expect-no-errors sidecar1
  - expect-no-loss
