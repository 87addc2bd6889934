# The only replica has lost its data in a clone by hand. Then the primary dies.
environment: {version: mysql, servers: 2}
steps:
  - interrupt-clone replica1
  - wait 3s
  - kill primary for 3s
  - settle
  - expect-writes
  - expect-no-loss
