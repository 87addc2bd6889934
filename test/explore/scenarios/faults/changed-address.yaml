# The name of the primary gets another address, and the old one no longer answers.
environment: {dns: true, semi_sync: true}
steps:
  - change-address primary for 20s
  - settle
  - expect-writes
  - expect-no-loss
