# A rolling restart needs no help, and no write fails.
environment: {semi_sync: true}
steps:
  - rolling-restart
  - expect-operation
  - expect-no-errors sidecar1
  - expect-no-loss
