# The host of the primary loses its power, on a network with a delay and TLS.
environment: {semi_sync: true, tls: true, delay: 1ms}
steps:
  - power-off primary
  - expect-writes
  - expect-no-loss
