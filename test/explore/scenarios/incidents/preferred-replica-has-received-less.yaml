# The preferred replica fetches the last transactions from the other one. They are older than
# lag.max, so it reports a lag meanwhile.
environment: {semi_sync: true, appliers: 4}
steps:
  - expect-command server promotion main {db2} prefer
  - expect-readiness ready
  - cut-from-primary db2
  - wait 12s
  - kill db0
  - expect-primary db2
  - expect-no-loss
