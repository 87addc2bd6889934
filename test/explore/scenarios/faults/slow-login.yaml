# New connections to the primary are slow, but open ones work.
environment: {semi_sync: true}
steps:
  - slow-login primary for 15s
  - settle
  - expect-writes
  - expect-no-recovery
