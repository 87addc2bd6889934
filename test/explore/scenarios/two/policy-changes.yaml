# Each change of the policy takes effect, and the status says what brings the replica back.
environment: {servers: 2, semi_sync: true, nodes: 1, policy: 'anti_flap: 0s, semi_sync: {blocked: degrade}'}
steps:
  - expect-readiness ready
  - expect-command config set main detection.heartbeat_period 150ms | policy.detection.heartbeat_period | exit code 0
  - and wait 3s
  - expect-healthy
  - expect-command server drain main {db1} | exit code 0
  - expect-output status | may exist only on the primary
  - expect-command server undrain main {db1} | exit code 0
  - expect-command replica detach {db1} | exit code 0
  - expect-output status | alone since | remora replica attach
  - expect-command replica attach {db1} | exit code 0
  - expect-readiness ready
  - expect-command config set main semi_sync.manage false | exit code 0
  - and restart db1
  - expect-advice enable_semi_sync
  - expect-writes
  - expect-no-loss
